apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: machines
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
  minAvailable: 2 # a quorum of three
  selector:
    matchLabels:
      app.kubernetes.io/part-of: paxos
      role: machine

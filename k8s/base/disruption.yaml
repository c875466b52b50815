# What may be evicted at once (a drained machine, an upgrade of the cluster). The
# numbers are absolute: a percentage would follow a Deployment that is scaled to
# zero, and a quorum does not. The deploy script sets those of acceptors and learners
# anew when the members have changed.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: acceptors
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
  minAvailable: 2 # a quorum of three
  selector:
    matchLabels:
      app.kubernetes.io/part-of: paxos
      role: acceptor
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: proposers
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
  minAvailable: 2 # one leads, one takes over
  selector:
    matchLabels:
      app.kubernetes.io/part-of: paxos
      role: proposer
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: learners
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
  minAvailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/part-of: paxos
      role: learner
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: clients
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
  minAvailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/part-of: paxos
      role: client

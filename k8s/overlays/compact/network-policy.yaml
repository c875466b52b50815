# Machines reach each other on all their ports. Everybody else reaches only the client service.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: machine
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
  podSelector:
    matchLabels: {role: machine}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - {port: http, protocol: TCP}
    - from:
        - podSelector: {matchLabels: {role: machine}}
  egress:
    - to:
        - podSelector: {matchLabels: {role: machine}}

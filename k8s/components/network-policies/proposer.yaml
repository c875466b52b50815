# Proposers. Whoever has something to say first opens a stream, and the answers
# come back on it:
#   in   client services propose; learners ask for open slots to be finished and
#        propose chores, and tell the configuration; a proposer that stops asks
#        another one to stand
#   out  to acceptors (survey, prepare, accept, heartbeat), to the proposer that
#        is to stand
# Who answers and finds the stream broken opens one himself: so acceptors come in
# as well, and proposers go out to learners and clients.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: proposer
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
  podSelector:
    matchLabels:
      role: proposer
  policyTypes:
    - Ingress
    - Egress
  ingress:
    - from:
        - podSelector:
            matchExpressions:
              - {key: role, operator: In, values: [proposer, acceptor, learner, client]}
      ports:
        - {port: http, protocol: TCP}
  egress:
    - to:
        - podSelector:
            matchExpressions:
              - {key: role, operator: In, values: [proposer, acceptor, learner, client]}
      ports:
        - {port: http, protocol: TCP}

# Learners.
#   in   acceptors (the votes); learners (catch-up, snapshots, comparing states);
#        client services pass reads and watches on
#   out  to acceptors, to learners, to proposers (open slots, chores), to client
#        services (what became of their commands); to all of them the configuration
# Who answers and finds the stream broken opens one himself: so proposers come in
# as well.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: learner
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
  podSelector:
    matchLabels:
      role: learner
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

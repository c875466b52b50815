# Acceptors.
#   in   proposers (survey, prepare, accept, heartbeat); learners (survey,
#        catch-up, the highest slot for reads, what they keep, the configuration);
#        client services (survey, until they know their cluster); acceptors (survey,
#        while a cluster is made and while a disk is new or damaged)
#   out  to learners (the votes), to acceptors; to proposers, when another process
#        has the same id
# Who answers and finds the stream broken opens one himself: so acceptors go out
# to clients as well.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: acceptor
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
  podSelector:
    matchLabels:
      role: acceptor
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

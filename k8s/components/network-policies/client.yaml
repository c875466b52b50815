# Client services: the door of the product, open to everybody, in the cluster
# and outside, and to the learners' reports. A policy knows ports and no paths: who
# reaches this one can also say what only nodes should (/notify and the like), and
# a forged report of a learner acknowledges what was not written. Where not
# everybody in the cluster is trusted with that, patch "from" into the rule below,
# with the namespaces of the users and the ingress controller's, and the nodes.
# components/etcd and components/consul add their ports to that rule.
#   out  to proposers (commands), to learners (reads, watches), to acceptors
#        (survey, until they know their cluster)
#        and to every node, client services too, while the web page is open
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: client
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
  podSelector:
    matchLabels:
      role: client
  policyTypes:
    - Ingress
    - Egress
  ingress:
    - ports:
        - {port: http, protocol: TCP}
  egress:
    - to:
        - podSelector:
            matchExpressions:
              - {key: role, operator: In, values: [proposer, acceptor, learner, client]}
      ports:
        - {port: http, protocol: TCP}

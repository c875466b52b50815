# A Deployment is one node: a second pod would be a second process under one id.
# It could not vote (the data directory is locked), but it would not help either.
# So it is refused where somebody asks for it, with a sentence that says what to
# do instead. kubectl scale asks through the subresource "scale".
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: paxos-one-pod-per-node
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [deployments, deployments/scale]
  matchConditions:
    - name: is-a-node
      expression: object.metadata.name.matches('^(proposer|acceptor|learner|client)[0-9]+$')
  validations:
    - expression: "!has(object.spec.replicas) || object.spec.replicas <= 1"
      reason: Invalid
      messageExpression: >-
        object.metadata.name + ' is one node of the cluster and cannot have ' + string(object.spec.replicas) +
        ' replicas: 0 stops it, 1 starts it. More failures are tolerated with more acceptors: paxosctl member add.'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: paxos-one-pod-per-node
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
  policyName: paxos-one-pod-per-node
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: paxos

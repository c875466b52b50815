{{- if include "paxos.enabled" . }}
{{- /* The refusals of checks.yaml that compare with the running cluster, for tools that render without seeing it. */}}
{{- if .Values.renderOnly }}
{{- $name := printf "paxos-upgrades-%s" .Release.Namespace }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: { {{- include "paxos.labels" . }}}
  annotations: {argocd.argoproj.io/sync-wave: "-1"}
spec:
  failurePolicy: Fail
  matchConstraints:
    # All three, because a tool applies the other objects when one is refused.
    resourceRules:
      - operations: [UPDATE]
        apiGroups: [apps, "", policy]
        apiVersions: [v1]
        resources: [statefulsets, configmaps, poddisruptionbudgets]
    objectSelector: {matchLabels: { {{- include "paxos.labels" . }}}}
  variables:
    - {name: was, expression: "oldObject.metadata.?annotations.orValue({})"}
    - {name: is, expression: "object.metadata.?annotations.orValue({})"}
    - name: changed
      expression: variables.is.filter(key, key in variables.was && variables.is[key] != variables.was[key])
  validations:
    - expression: "!('paxos/machines' in variables.changed)"
      messageExpression: >-
        'the cluster has ' + variables.was['paxos/machines'] + ' machines, which an upgrade cannot change: ' +
        'set machines=' + variables.was['paxos/machines']
    - expression: >-
        !('paxos/tls' in variables.changed) ||
        variables.is['paxos/tls'] == 'true' && variables.is[?'paxos/tls-require'].orValue('') == 'none'
      message: >-
        an upgrade cannot change tls.enabled at once, because old and new machines would not hear each other: keep it,
        or turn it on with tls.require=none, then nodes, then all
    - expression: >-
        !('paxos/tls-require' in variables.changed) || variables.was['paxos/tls'] == 'false' ||
        variables.is['paxos/tls-require'] == 'nodes' || variables.was['paxos/tls-require'] == 'nodes'
      message: tls.require moves between none and all only by way of nodes
    - expression: >-
        request.resource.resource != 'statefulsets' || object.spec.template == oldObject.spec.template ||
        oldObject.status.?readyReplicas.orValue(0) >= int(variables.was['paxos/machines']) ||
        'paxos/upgrade-while-unready' in variables.is
      messageExpression: >-
        'only ' + string(oldObject.status.?readyReplicas.orValue(0)) + ' of ' + variables.was['paxos/machines'] +
        ' machines are ready, so an upgrade could take the quorum away: bring the others back, or set ' +
        'upgradeWhileUnready=true, also to undo a broken upgrade'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: { {{- include "paxos.labels" . }}}
  annotations: {argocd.argoproj.io/sync-wave: "-1"}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
  matchResources:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}}
{{- end }}
{{- end }}

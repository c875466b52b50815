{{- if include "paxos.enabled" . }}
{{- /* k8s/overlays/compact explains these fields, and test/manifests holds the two equal. */}}
{{- $tls := (include "paxos.access" . | fromJson).tls }}
{{- $probe := ternary "port: acceptor, scheme: HTTPS" "port: acceptor" $tls }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: m
  labels: { {{- include "paxos.labels" . }}, role: machine}
  annotations:
    {{- if .Values.renderOnly }}
    {{- include "paxos.fixed" . | nindent 4 }}
    {{- if .Values.upgradeWhileUnready }}
    paxos/upgrade-while-unready: "true"
    {{- end }}
    {{- else }}
    # To apply the output of "helm template", set renderOnly=true: without it, no unsafe upgrade is refused.
    paxos/machines: {{ quote .Values.machines }}
    {{- end }}
spec:
  replicas: {{ .Values.machines }}
  ordinals: {start: 1}
  serviceName: paxos-gossip
  podManagementPolicy: Parallel
  minReadySeconds: 2
  revisionHistoryLimit: 3
  selector:
    matchLabels: {app.kubernetes.io/name: paxos, role: machine}
  template:
    metadata:
      labels: { {{- include "paxos.labels" . }}, app.kubernetes.io/component: machine, role: machine}
      annotations:
        # A changed setting restarts the machines, one after the other.
        paxos/settings: {{ include (print .Template.BasePath "/config.yaml") . | sha256sum | quote }}
    spec:
      {{- include "paxos.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 20
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.spread }}
          nodeTaintsPolicy: Honor
          labelSelector: {matchLabels: {role: machine}}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector: {matchLabels: {role: machine}}
      {{- if $tls }}
      {{- $hosts := .Values.tls.hosts }}
      {{- range list "client" "$(POD)-client" "etcd" "consul" }}
        {{- $host := printf "%s.%s" . $.Release.Namespace }}
        {{- $hosts = concat $hosts (list . $host (print $host ".svc") (print $host ".svc.cluster.local")) }}
      {{- end }}
      initContainers:
        {{- include "paxos.certificate" (list . "machine" "$(POD)" "--days=3650" "--host" (join "," $hosts))
          | nindent 8 }}
      {{- end }}
      containers:
        - name: machine
          {{- include "paxos.container" . | nindent 10 }}
          command: [node, machine]
          ports:
            - {name: proposer, containerPort: 3000, protocol: TCP}
            - {name: acceptor, containerPort: 4000, protocol: TCP}
            - {name: learner, containerPort: 5000, protocol: TCP}
            - {name: http, containerPort: 6000, protocol: TCP}
            - {name: gossip, containerPort: 7946, protocol: TCP}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
            {{- if .Values.etcd.enabled }}
            - {name: etcd, containerPort: 2379, protocol: TCP}
            {{- end }}
            {{- if .Values.consul.enabled }}
            - {name: consul, containerPort: 8500, protocol: TCP}
            {{- end }}
            {{- if (.Values.dns).enabled }}
            - {name: dns, containerPort: 8600, protocol: TCP}
            - {name: dns-udp, containerPort: 8600, protocol: UDP}
            {{- end }}
          envFrom:
            - configMapRef: {name: paxos-config}
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: PAXOS_MACHINE, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: PAXOS_ADDRESS, value: "[$(POD_IP)]:6000"}
            - {name: PAXOS_BIND, value: 0.0.0.0}
            - {name: PAXOS_GOSSIP_LISTEN, value: "0.0.0.0:7946"}
            - {name: PAXOS_GOSSIP_KEY_FILE, value: /etc/paxos/gossip/key}
            - {name: PAXOS_DATA, value: /data/paxos}
            - {name: TMPDIR, value: /data} # for files as large as the store
            {{- if $tls }}
            - {name: PAXOS_TLS_CERT, value: /etc/paxos/tls/$(PAXOS_MACHINE).crt}
            - {name: PAXOS_TLS_KEY, value: /etc/paxos/tls/$(PAXOS_MACHINE).key}
            {{- end }}
            {{- if .Values.etcd.enabled }}
            - {name: PAXOS_ETCD_LISTEN, value: "0.0.0.0:2379"}
            {{- end }}
            {{- if .Values.consul.enabled }}
            - {name: PAXOS_CONSUL_LISTEN, value: "0.0.0.0:8500"}
            {{- end }}
            {{- if (.Values.dns).enabled }}
            - {name: PAXOS_DNS_LISTEN, value: "0.0.0.0:8600"}
            {{- end }}
            {{- with .Values.checkNetworks }}
            - {name: PAXOS_CHECK_NETWORKS, value: {{ join "," . | quote }}}
            {{- end }}
          resources: {{ toJson .Values.resources }}
          startupProbe:
            httpGet: {path: /machine/livez, {{ $probe }}}
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /machine/livez, {{ $probe }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /machine/readyz, {{ $probe }}, httpHeaders: [{name: Paxos-Allow, value: uninitialised}]}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: gossip-key, mountPath: /etc/paxos/gossip, readOnly: true}
            {{- if $tls }}
            {{- include "paxos.tlsMounts" . | nindent 12 }}
            {{- end }}
      volumes:
        - {name: gossip-key, secret: {secretName: paxos-gossip-key, defaultMode: 0440}}
        {{- if $tls }}
        {{- include "paxos.tlsVolumes" . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels: { {{- include "paxos.labels" . }}, role: machine}
        annotations:
          paxos/machines: {{ quote .Values.machines }}
      spec:
        {{- /* Kubernetes refuses to change this size. With renderOnly it cannot be looked up, and may be 5Gi. */}}
        {{- $size := ternary "5Gi" "20Gi" (not (empty .Values.renderOnly)) }}
        {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace "m" }}
          {{- $size = (first .spec.volumeClaimTemplates).spec.resources.requests.storage }}
        {{- end }}
        {{- $storage := dict "size" (.Values.storage.size | default $size) "className" .Values.storage.className }}
        {{- include "paxos.claim" $storage | nindent 8 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: machines
  labels: { {{- include "paxos.labels" . }}}
  {{- if .Values.renderOnly }}
  annotations:
    {{- include "paxos.fixed" . | nindent 4 }}
  {{- end }}
spec:
  minAvailable: {{ div .Values.machines 2 | add1 }}
  selector:
    matchLabels: {app.kubernetes.io/part-of: paxos, role: machine}
{{- end }}

# An authority for this cluster alone: whoever gets a certificate from it can be any node or user.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: paxos-self-signed
  namespace: paxos
  labels: {app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: paxos-authority
  namespace: paxos
  labels: {app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos}
spec:
  secretName: paxos-authority
  issuerRef: {name: paxos-self-signed}
  commonName: paxos authority
  isCA: true
  duration: 87600h
  # With another key, renewed nodes and the others would not trust each other.
  privateKey: {algorithm: ECDSA, rotationPolicy: Never}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: paxos
  namespace: paxos
  labels: {app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos}
spec:
  ca: {secretName: paxos-authority}

# A URI names the cluster (PAXOS_CLUSTER_NAME), a role and an id. Each certificate is good for
# 180 days, and is renewed 60 days before its end: before the alert at 30 days.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: paxos-tls-proposer1
  namespace: paxos
  labels: {app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos}
spec:
  secretName: paxos-tls-proposer1
  issuerRef: {name: paxos}
  commonName: proposer1
  uris: ["paxos:paxos/proposer/proposer1"]
  dnsNames: [localhost, proposer1, proposer1.paxos, proposer1.paxos.svc, proposer1.paxos.svc.cluster.local]
  ipAddresses: [127.0.0.1]
  usages: [digital signature, client auth, server auth]
  duration: 4320h
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: paxos-tls-proposer2
  namespace: paxos
  labels: {app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos}
spec:
  secretName: paxos-tls-proposer2
  issuerRef: {name: paxos}
  commonName: proposer2
  uris: ["paxos:paxos/proposer/proposer2"]
  dnsNames: [localhost, proposer2, proposer2.paxos, proposer2.paxos.svc, proposer2.paxos.svc.cluster.local]
  ipAddresses: [127.0.0.1]
  usages: [digital signature, client auth, server auth]
  duration: 4320h
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: paxos-tls-proposer3
  namespace: paxos
  labels: {app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos}
spec:
  secretName: paxos-tls-proposer3
  issuerRef: {name: paxos}
  commonName: proposer3
  uris: ["paxos:paxos/proposer/proposer3"]
  dnsNames: [localhost, proposer3, proposer3.paxos, proposer3.paxos.svc, proposer3.paxos.svc.cluster.local]
  ipAddresses: [127.0.0.1]
  usages: [digital signature, client auth, server auth]
  duration: 4320h
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: paxos-tls-acceptor1
  namespace: paxos
  labels: {app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos}
spec:
  secretName: paxos-tls-acceptor1
  issuerRef: {name: paxos}
  commonName: acceptor1
  uris: ["paxos:paxos/acceptor/acceptor1"]
  dnsNames: [localhost, acceptor1, acceptor1.paxos, acceptor1.paxos.svc, acceptor1.paxos.svc.cluster.local]
  ipAddresses: [127.0.0.1]
  usages: [digital signature, client auth, server auth]
  duration: 4320h
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: paxos-tls-acceptor2
  namespace: paxos
  labels: {app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos}
spec:
  secretName: paxos-tls-acceptor2
  issuerRef: {name: paxos}
  commonName: acceptor2
  uris: ["paxos:paxos/acceptor/acceptor2"]
  dnsNames: [localhost, acceptor2, acceptor2.paxos, acceptor2.paxos.svc, acceptor2.paxos.svc.cluster.local]
  ipAddresses: [127.0.0.1]
  usages: [digital signature, client auth, server auth]
  duration: 4320h
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: paxos-tls-acceptor3
  namespace: paxos
  labels: {app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos}
spec:
  secretName: paxos-tls-acceptor3
  issuerRef: {name: paxos}
  commonName: acceptor3
  uris: ["paxos:paxos/acceptor/acceptor3"]
  dnsNames: [localhost, acceptor3, acceptor3.paxos, acceptor3.paxos.svc, acceptor3.paxos.svc.cluster.local]
  ipAddresses: [127.0.0.1]
  usages: [digital signature, client auth, server auth]
  duration: 4320h
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: paxos-tls-learner1
  namespace: paxos
  labels: {app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos}
spec:
  secretName: paxos-tls-learner1
  issuerRef: {name: paxos}
  commonName: learner1
  uris: ["paxos:paxos/learner/learner1"]
  dnsNames: [localhost, learner1, learner1.paxos, learner1.paxos.svc, learner1.paxos.svc.cluster.local]
  ipAddresses: [127.0.0.1]
  usages: [digital signature, client auth, server auth]
  duration: 4320h
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: paxos-tls-learner2
  namespace: paxos
  labels: {app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos}
spec:
  secretName: paxos-tls-learner2
  issuerRef: {name: paxos}
  commonName: learner2
  uris: ["paxos:paxos/learner/learner2"]
  dnsNames: [localhost, learner2, learner2.paxos, learner2.paxos.svc, learner2.paxos.svc.cluster.local]
  ipAddresses: [127.0.0.1]
  usages: [digital signature, client auth, server auth]
  duration: 4320h
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: paxos-tls-client1
  namespace: paxos
  labels: {app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos}
spec:
  secretName: paxos-tls-client1
  issuerRef: {name: paxos}
  commonName: client1
  uris: ["paxos:paxos/client/client1"]
  dnsNames: [localhost, client1, client1.paxos, client1.paxos.svc, client1.paxos.svc.cluster.local,
    client, client.paxos, client.paxos.svc, client.paxos.svc.cluster.local,
    etcd, etcd.paxos, etcd.paxos.svc, etcd.paxos.svc.cluster.local,
    consul, consul.paxos, consul.paxos.svc, consul.paxos.svc.cluster.local]
  ipAddresses: [127.0.0.1]
  usages: [digital signature, client auth, server auth]
  duration: 4320h
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: paxos-tls-client2
  namespace: paxos
  labels: {app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos}
spec:
  secretName: paxos-tls-client2
  issuerRef: {name: paxos}
  commonName: client2
  uris: ["paxos:paxos/client/client2"]
  dnsNames: [localhost, client2, client2.paxos, client2.paxos.svc, client2.paxos.svc.cluster.local,
    client, client.paxos, client.paxos.svc, client.paxos.svc.cluster.local,
    etcd, etcd.paxos, etcd.paxos.svc, etcd.paxos.svc.cluster.local,
    consul, consul.paxos, consul.paxos.svc, consul.paxos.svc.cluster.local]
  ipAddresses: [127.0.0.1]
  usages: [digital signature, client auth, server auth]
  duration: 4320h
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: paxos-tls-operator
  namespace: paxos
  labels: {app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos}
spec:
  secretName: paxos-tls-operator
  issuerRef: {name: paxos}
  commonName: operator
  uris: ["paxos:paxos/operator/operator"]
  usages: [digital signature, client auth]
  duration: 4320h
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: paxos-tls-backup
  namespace: paxos
  labels: {app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos}
spec:
  secretName: paxos-tls-backup
  issuerRef: {name: paxos}
  commonName: backup
  uris: ["paxos:paxos/operator/backup"]
  usages: [digital signature, client auth]
  duration: 4320h
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}

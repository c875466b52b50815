# For programs written for etcd: etcd.paxos:2379, at whichever client service is ready.
apiVersion: v1
kind: Service
metadata:
  name: etcd
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
    app.kubernetes.io/component: client
spec:
  selector:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/component: client
  ports:
    - name: etcd
      port: 2379
      targetPort: etcd
      protocol: TCP
      # The port takes TLS and plain text, which a mesh must pass on as they come.
      appProtocol: tcp

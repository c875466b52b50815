# For programs written for Consul: consul.paxos:8500, at whichever client service is ready.
apiVersion: v1
kind: Service
metadata:
  name: consul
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
    - name: consul
      port: 8500
      targetPort: consul
      protocol: TCP
      # The port takes TLS and plain text, which a mesh must pass on as they come.
      appProtocol: tcp

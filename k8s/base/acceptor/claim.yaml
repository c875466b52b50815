# The disk of this node, and its memory: an empty one must heal to vote. ReadWriteOnce
# stops a second pod on another machine only; on the same one the lock of the
# data directory does.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: acceptor
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 2Gi

apiVersion: apps/v1
kind: Deployment
metadata:
  name: client
spec:
  template:
    spec:
      containers:
        - name: client
          command: [client]
          ports:
            - name: http
              containerPort: 6000
              protocol: TCP
          env:
            - name: PAXOS_LISTEN
              value: 0.0.0.0:6000
            - name: PAXOS_ADVERTISE
              value: $(POD_IP):6000
            # Below the memory limit, so that the garbage collector works
            # harder before the kernel ends the process.
            - name: GOMEMLIMIT
              value: 450MiB
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
            limits:
              memory: 512Mi
          # Users come through Services, which need a moment to forget a pod.
          lifecycle:
            preStop:
              sleep:
                seconds: 2
          volumeMounts: []
      volumes: []

# What users ask for, and nothing else of what a client service answers: it also
# takes what nodes tell it (/notify, /proposed, /refused, /surveyed, /gossip), and
# who can send that can tell users that something was written which was not.
# The paths are written from the routes: go test ./internal/frontend/rest -run Ingress -rewrite
#
# It has no class and no annotations, so that any controller takes it: a watch says
# something every 5 s, and asks proxies not to hold it back. What a controller
# limits by itself is in docs/operate/kubernetes.md#an-ingress-or-a-gateway.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: paxos
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
  rules:
    - host: paxos.local
      http:
        paths:
          - {path: /auth, pathType: Prefix, backend: {service: {name: client, port: {name: http}}}}
          - {path: /changes, pathType: Prefix, backend: {service: {name: client, port: {name: http}}}}
          - {path: /compact, pathType: Exact, backend: {service: {name: client, port: {name: http}}}}
          - {path: /election, pathType: Prefix, backend: {service: {name: client, port: {name: http}}}}
          - {path: /get-responses, pathType: Exact, backend: {service: {name: client, port: {name: http}}}}
          - {path: /health, pathType: Exact, backend: {service: {name: client, port: {name: http}}}}
          - {path: /kv, pathType: Prefix, backend: {service: {name: client, port: {name: http}}}}
          - {path: /lease, pathType: Prefix, backend: {service: {name: client, port: {name: http}}}}
          - {path: /lock, pathType: Prefix, backend: {service: {name: client, port: {name: http}}}}
          - {path: /openapi.yaml, pathType: Exact, backend: {service: {name: client, port: {name: http}}}}
          - {path: /outcome, pathType: Prefix, backend: {service: {name: client, port: {name: http}}}}
          - {path: /quotas, pathType: Prefix, backend: {service: {name: client, port: {name: http}}}}
          - {path: /read, pathType: Exact, backend: {service: {name: client, port: {name: http}}}}
          - {path: /revision, pathType: Exact, backend: {service: {name: client, port: {name: http}}}}
          - {path: /send, pathType: Exact, backend: {service: {name: client, port: {name: http}}}}
          - {path: /services, pathType: Exact, backend: {service: {name: client, port: {name: http}}}}
          - {path: /slow, pathType: Exact, backend: {service: {name: client, port: {name: http}}}}
          - {path: /txn, pathType: Exact, backend: {service: {name: client, port: {name: http}}}}
          - {path: /usage, pathType: Prefix, backend: {service: {name: client, port: {name: http}}}}
          - {path: /watch, pathType: Exact, backend: {service: {name: client, port: {name: http}}}}

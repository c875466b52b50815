openapi: 3.1.0
info:
  title: Paxos
  version: "1"
  summary: A replicated log with a key-value store on top.
  description: >-
    Every node serves this description of all roles; x-roles says which nodes have an endpoint. docs/reference/api.md
    explains each with a command line. A program that uses the store needs no operation with the tag operators, page or
    nodes. 64-bit numbers are strings in JSON and are read from numbers too. Unknown parameters and fields are refused.
    A boolean parameter without a value is true. x-problems are the ends of the problem types that an endpoint gives
    beside bad-request. Every endpoint may give not-found, wrong-method, internal, foreign-host, foreign-origin,
    unknown-encoding, needs-tls and needs-certificate. What answers GET answers HEAD, without a body.
servers:
  - {url: "http://127.0.0.1:6001", description: the first client service of a local cluster}
  - {url: "http://127.0.0.1:5001", description: its first learner}
  - {url: "http://127.0.0.1:4001", description: its first acceptor}
  - {url: "http://127.0.0.1:3001", description: its first proposer}
tags:
  - {name: keys, description: "Keys, transactions, watches and the history."}
  - {name: leases, description: "Leases, whose keys are deleted when they end."}
  - {name: locks, description: "Locks and elections."}
  - {name: services, description: "The catalog of services."}
  - {name: log, description: "The log of plain values, and the outcomes of commands."}
  - {name: quotas, description: "The quotas and the usage of prefixes."}
  - {name: auth, description: "Logins, users and roles."}
  - {name: operators, description: "Health, members, backups and recovery. paxosctl calls these."}
  - {name: page, description: "The web page, and what only it calls."}
  - {name: nodes, description: "The messages of Paxos, and the other routes between nodes."}
x-tagGroups:
  - {name: Users, tags: [keys, leases, locks, services, log, quotas, auth]}
  - {name: Operators, tags: [operators]}
  - {name: Internal, tags: [page, nodes]}
paths:
  # For users' programs.
  /kv:
    get:
      operationId: listKeys
      tags: [keys]
      summary: A key, raw; or, with prefix or end, a page of a range as JSON; or, at a learner, with Upgrade, a stream of reads
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/prefix'}
        - {$ref: '#/components/parameters/start'}
        - {$ref: '#/components/parameters/end'}
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/page_parameter'}
        - {$ref: '#/components/parameters/keys_only'}
        - {$ref: '#/components/parameters/count_only'}
        - {$ref: '#/components/parameters/revision'}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Accept'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200": {$ref: '#/components/responses/value_answer'}
        "304": {description: "the reader has it"}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, compacted, future-revision, no-answer, no-learner, no-quorum, no-such-key, not-applied-yet, permission-denied, stopping, stuck, too-large, too-many-logins, unauthenticated, value-lost]
    head:
      operationId: headKeys
      tags: [keys]
      summary: As GET, without the body
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/prefix'}
        - {$ref: '#/components/parameters/start'}
        - {$ref: '#/components/parameters/end'}
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/page_parameter'}
        - {$ref: '#/components/parameters/keys_only'}
        - {$ref: '#/components/parameters/count_only'}
        - {$ref: '#/components/parameters/revision'}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Accept'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200": {description: "it was done"}
        "304": {description: "the reader has it"}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, compacted, future-revision, no-answer, no-learner, no-quorum, no-such-key, not-applied-yet, permission-denied, stopping, stuck, too-large, too-many-logins, unauthenticated, value-lost]
    post:
      operationId: writeMany
      tags: [keys]
      summary: Many commands in one request, as a list or line by line, each with its own outcome
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/import'}
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/Many'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200": {$ref: '#/components/responses/many_answer'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, permission-denied, stopping, stuck, too-large, too-many-logins, unauthenticated, unknown]
  /kv/{key}:
    parameters:
      - {$ref: '#/components/parameters/PathKey'}
    get:
      operationId: getKey
      tags: [keys]
      summary: A key, raw; or, with prefix or end, a page of a range as JSON
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/prefix'}
        - {$ref: '#/components/parameters/end'}
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/page_parameter'}
        - {$ref: '#/components/parameters/keys_only'}
        - {$ref: '#/components/parameters/count_only'}
        - {$ref: '#/components/parameters/revision'}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Accept'}
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200": {$ref: '#/components/responses/value_answer'}
        "304": {description: "the reader has it"}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, compacted, condition-failed, future-revision, no-answer, no-learner, no-quorum, no-such-key, not-applied-yet, overloaded, permission-denied, stopping, stuck, too-large, too-many-logins, unauthenticated, value-lost]
    head:
      operationId: headKey
      tags: [keys]
      summary: As GET, without the body
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/prefix'}
        - {$ref: '#/components/parameters/end'}
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/page_parameter'}
        - {$ref: '#/components/parameters/keys_only'}
        - {$ref: '#/components/parameters/count_only'}
        - {$ref: '#/components/parameters/revision'}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Accept'}
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200": {description: "it was done"}
        "304": {description: "the reader has it"}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, compacted, condition-failed, future-revision, no-answer, no-learner, no-quorum, no-such-key, not-applied-yet, overloaded, permission-denied, stopping, stuck, too-large, too-many-logins, unauthenticated, value-lost]
    put:
      operationId: putKey
      tags: [keys]
      summary: Set a key; the body is the value, any bytes
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/lease_parameter'}
        - {$ref: '#/components/parameters/keep_lease'}
        - {name: ttl, in: query, schema: {type: string}, example: 30s, description: "delete the key after this time, unless it is put again"}
        - {$ref: '#/components/parameters/prev'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
        - {$ref: '#/components/parameters/IfFence'}
      requestBody: {$ref: '#/components/requestBodies/bytes'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Written'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, condition-failed, confirmed, disk-full, fenced, key-reused, late, no-key, no-lease, not-applied, permission-denied, result-too-large, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, too-much-work, unauthenticated, unknown]
    delete:
      operationId: deleteKey
      tags: [keys]
      summary: Delete a key, or a range of keys
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/prefix'}
        - {$ref: '#/components/parameters/end'}
        - {$ref: '#/components/parameters/all'}
        - {$ref: '#/components/parameters/prev'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
        - {$ref: '#/components/parameters/IfFence'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Written'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, condition-failed, confirmed, disk-full, fenced, key-reused, late, not-applied, permission-denied, result-too-large, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, too-much-work, unauthenticated, unknown]
    post:
      operationId: modifyKey
      tags: [keys]
      summary: Increment a number, append to a list, or swap a value
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
        - {$ref: '#/components/parameters/IfFence'}
      requestBody: {$ref: '#/components/requestBodies/ModifyBody'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Written'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, condition-failed, confirmed, disk-full, fenced, key-reused, late, not-a-list, not-a-number, not-applied, overflow, permission-denied, result-too-large, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, too-much-work, unauthenticated, unknown, value-too-large]
  /txn:
    post:
      operationId: runTransaction
      tags: [keys]
      summary: Execute a transaction
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/IfFence'}
      requestBody: {$ref: '#/components/requestBodies/TxnBody'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Written'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, compacted, confirmed, disk-full, duplicate-key, fenced, future-revision, key-reused, late, no-key, no-lease, not-a-list, not-a-number, not-applied, not-done, overflow, permission-denied, result-too-large, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, too-much-work, unauthenticated, unknown, value-lost, value-too-large]
  /watch:
    get:
      operationId: watchKeys
      tags: [keys]
      summary: Changes as they happen, as server-sent events
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/watch_prefix'}
        - {$ref: '#/components/parameters/key'}
        - {$ref: '#/components/parameters/end'}
        - {$ref: '#/components/parameters/from'}
        - {$ref: '#/components/parameters/initial'}
        - {$ref: '#/components/parameters/prev'}
        - {$ref: '#/components/parameters/filter'}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/LastEventID'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200": {$ref: '#/components/responses/events'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, compacted, no-answer, no-learner, no-quorum, not-applied-yet, overloaded, permission-denied, stopping, stuck, too-large, too-many-logins, unauthenticated, value-lost]
  /changes/{key}:
    parameters:
      - {$ref: '#/components/parameters/PathKey'}
    get:
      operationId: listChanges
      tags: [keys]
      summary: The newest changes of a key or a range, and who made them
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/start'}
        - {$ref: '#/components/parameters/prefix'}
        - {$ref: '#/components/parameters/end'}
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/LastChanges'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-quorum, not-applied-yet, overloaded, permission-denied, stopping, stuck, too-large, too-many-logins, unauthenticated]
  /compact:
    post:
      operationId: compactHistory
      tags: [keys]
      summary: Forget the history below a revision
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/Compact'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Compacted'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, compacted, confirmed, disk-full, future-revision, key-reused, late, not-applied, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown, value-lost]
  /revision:
    get:
      operationId: getPastRevision
      tags: [keys]
      summary: The revision that lies a number of revisions before the current one
      x-roles: [learner, client]
      parameters:
        - {name: back, in: query, schema: {type: integer, format: int64}, description: "how many revisions to go back; skipped ones do not count"}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/PastRevision'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-quorum, not-applied-yet, overloaded, permission-denied, stopping, stuck, too-large, too-many-logins, unauthenticated]
    post:
      operationId: raiseRevision
      tags: [keys]
      summary: Raise the revision before an import from etcd
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/RaiseRevision'}}}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Written'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, not-applied, old-version, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown, value-too-large]
  /lease:
    get:
      operationId: listLeases
      tags: [leases]
      summary: List leases
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Leases'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-quorum, not-applied-yet, permission-denied, stopping, stuck, too-many-logins, unauthenticated]
    post:
      operationId: grantLease
      tags: [leases]
      summary: Grant a lease
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/GrantBody'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Leased'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, bad-ttl, burnt, confirmed, disk-full, key-reused, late, lease-exists, no-lease, not-applied, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
  /lease/{id}:
    parameters:
      - {$ref: '#/components/parameters/PathLease'}
    get:
      operationId: getLease
      tags: [leases]
      summary: One lease, with its keys
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Lease'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-lease, no-quorum, not-applied-yet, permission-denied, stopping, stuck, too-many-logins, unauthenticated]
    delete:
      operationId: revokeLease
      tags: [leases]
      summary: Revoke a lease and delete its keys
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Leased'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, no-lease, not-applied, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
  /lease/{id}/keepalive:
    parameters:
      - {$ref: '#/components/parameters/PathLease'}
    post:
      operationId: renewLease
      tags: [leases]
      summary: Renew a lease
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Leased'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, no-lease, not-applied, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
  /lock/{name}:
    parameters:
      - {$ref: '#/components/parameters/PathName'}
    get:
      operationId: getLock
      tags: [locks]
      summary: "Who holds and who waits; with token: wait until that place holds or is gone"
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/token'}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Queue'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-quorum, not-applied-yet, overloaded, permission-denied, stopping, stuck, too-many-logins, unauthenticated]
    post:
      operationId: acquireLock
      tags: [locks]
      summary: Take a place in the queue of the lock and wait until it holds
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/queue_parameter'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/AcquireBody'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Placed'}}}
        "202":
          description: "it was taken, and is not done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Placed'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, bad-ttl, burnt, confirmed, disk-full, key-reused, late, no-lease, not-a-queue, not-applied, not-held, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
    delete:
      operationId: releaseLock
      tags: [locks]
      summary: Leave the queue
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Placed'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, not-applied, not-held, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
  /election/{name}:
    parameters:
      - {$ref: '#/components/parameters/PathName'}
    get:
      operationId: getElection
      tags: [locks]
      summary: "Who holds and who waits; with token: wait until that place holds or is gone"
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/token'}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Queue'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-quorum, not-applied-yet, overloaded, permission-denied, stopping, stuck, too-many-logins, unauthenticated]
    post:
      operationId: joinElection
      tags: [locks]
      summary: Take a place in the queue of the election and wait until it holds
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/queue_parameter'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/AcquireBody'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Placed'}}}
        "202":
          description: "it was taken, and is not done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Placed'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, bad-ttl, burnt, confirmed, disk-full, key-reused, late, no-lease, not-a-queue, not-applied, not-held, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
    delete:
      operationId: leaveElection
      tags: [locks]
      summary: Leave the queue
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Placed'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, not-applied, not-held, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
    put:
      operationId: setLeaderValue
      tags: [locks]
      summary: Change the value of who leads; the body is the new one
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/text'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Placed'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, not-applied, not-held, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
  /services:
    get:
      operationId: listServices
      tags: [services]
      summary: List the instances of services, with their health
      x-roles: [client]
      parameters:
        - {name: name, in: query, schema: {type: string}, description: "only this service"}
        - {name: after, in: query, schema: {type: string}, description: "first wait for a change after this revision, for at most half of the timeout"}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Services'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-quorum, not-applied-yet, permission-denied, stopping, stuck, too-many-logins, unauthenticated]
    post:
      operationId: registerService
      tags: [services]
      summary: Register an instance of a service until a lease ends
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/Registration'}}}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Instance'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, disk-full, no-answer, no-learner, no-lease, no-quorum, not-applied, permission-denied, stopping, stuck, too-large, too-many-logins, unauthenticated, unknown]
  /send:
    post:
      operationId: sendValue
      tags: [log]
      summary: Append a value to the log; or many commands in one request, as to /kv; or, with Upgrade, a stream of commands
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/Send'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done; of many commands, each answer says whether"
          content:
            application/json: {schema: {oneOf: [{$ref: '#/components/schemas/Sent'}, {$ref: '#/components/schemas/Answers'}]}}
            application/x-ndjson: {schema: {$ref: '#/components/schemas/Answer'}}
        "202":
          description: "it was taken, and is not done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Sent'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, not-applied, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown, wrong-protocol]
  /read:
    get:
      operationId: readValues
      tags: [log]
      summary: The values in log order; or, with key, a key as JSON
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/from'}
        - {$ref: '#/components/parameters/position'}
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/slot'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/key'}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/revision'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200": {$ref: '#/components/responses/PageOrGot'}
        "304": {description: "the reader has it"}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, compacted, future-revision, no-answer, no-learner, no-quorum, no-such-key, not-applied-yet, permission-denied, stopping, stuck, too-large, too-many-logins, unauthenticated, value-lost]
  /get-values:
    get:
      operationId: listValues
      tags: [log]
      summary: The values in log order
      x-roles: [learner]
      parameters:
        - {$ref: '#/components/parameters/from'}
        - {$ref: '#/components/parameters/position'}
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/slot'}
        - {$ref: '#/components/parameters/timeout'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Page'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, not-applied-yet, permission-denied, stuck, too-many-logins, unauthenticated]
  /get-responses:
    get:
      operationId: listResponses
      tags: [log]
      summary: What learners reported to this service
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/limit'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Responses'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, permission-denied, stuck, too-many-logins, unauthenticated]
  /outcome:
    get:
      operationId: findOutcome
      tags: [log]
      summary: What became of a command
      x-roles: [learner]
      parameters:
        - {$ref: '#/components/parameters/key'}
        - {$ref: '#/components/parameters/session'}
        - {$ref: '#/components/parameters/sequence'}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-quorum, not-applied-yet, permission-denied, stopping, stuck, too-many-logins, unauthenticated]
  /outcome/{key}:
    parameters:
      - {$ref: '#/components/parameters/PathOutcome'}
    get:
      operationId: getOutcome
      tags: [log]
      summary: What became of a command
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-quorum, not-applied-yet, permission-denied, stopping, stuck, too-many-logins, unauthenticated]
    delete:
      operationId: burnCommand
      tags: [log]
      summary: "Burn a command: it never takes effect, unless it did"
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, not-applied, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
  /outcome/{key}/{sequence}:
    parameters:
      - {$ref: '#/components/parameters/PathOutcome'}
      - {$ref: '#/components/parameters/PathSequence'}
    get:
      operationId: getOutcomeInSession
      tags: [log]
      summary: What became of a command
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-quorum, not-applied-yet, permission-denied, stopping, stuck, too-many-logins, unauthenticated]
    delete:
      operationId: burnCommandInSession
      tags: [log]
      summary: "Burn a command: it never takes effect, unless it did"
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, not-applied, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
  /quotas:
    get:
      operationId: listQuotas
      tags: [quotas]
      summary: The quotas that the caller may read or is bound by, their use, and the room of the store
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Quotas'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-quorum, not-applied-yet, overloaded, permission-denied, stopping, stuck, too-large, too-many-logins, unauthenticated]
  /quotas/{key}:
    parameters:
      - {$ref: '#/components/parameters/PathKey'}
    put:
      operationId: setQuota
      tags: [quotas]
      summary: Add or replace the quota of a prefix
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/Quota'}}}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Written'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, not-applied, old-version, permission-denied, quota-conflict, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
    delete:
      operationId: deleteQuota
      tags: [quotas]
      summary: Remove the quota of a prefix
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Written'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, no-quota, not-applied, old-version, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
  /usage/{key}:
    parameters:
      - {$ref: '#/components/parameters/PathKey'}
    get:
      operationId: getUsage
      tags: [quotas]
      summary: The keys, bytes and history of a prefix, and of the largest names below it
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/UsageReport'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-quorum, not-applied-yet, overloaded, permission-denied, stopping, stuck, too-large, too-many-logins, unauthenticated]
  /auth:
    get:
      operationId: getAuth
      tags: [auth]
      summary: Whether users are needed, and who asks
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Auth'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-quorum, not-applied-yet, permission-denied, stopping, stuck, too-many-logins, unauthenticated]
  /auth/login:
    post:
      operationId: logIn
      tags: [auth]
      summary: Log in, for a token
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/ttl'}
        - {$ref: '#/components/parameters/timeout'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Login'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, stopping, stuck, too-many-logins, unauthenticated]
  /auth/logout:
    post:
      operationId: logOut
      tags: [auth]
      summary: End the token of this request
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      security: [{bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Logout'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, confirmed, disk-full, late, no-answer, no-learner, not-applied, old-version, session_expired, stopping, stuck, too-many-logins, unauthenticated, unknown]
  /auth/revoke:
    post:
      operationId: revokeCertificate
      tags: [auth]
      summary: End the certificate of a user, and every other one for its key
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, required: [certificate], properties: {certificate: {type: string, description: the certificate's DER in base64}}}}}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/UsersChanged'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, not-applied, not-revocable, old-version, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
  /auth/enable:
    post:
      operationId: enableAuth
      tags: [auth]
      summary: Demand a user who may do it for every read and write
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/UsersChanged'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, locked-out, not-applied, old-version, permission-denied, root-needed, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
  /auth/disable:
    post:
      operationId: disableAuth
      tags: [auth]
      summary: Let everybody do everything again
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/UsersChanged'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, not-applied, old-version, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
  /auth/users:
    get:
      operationId: listUsers
      tags: [auth]
      summary: List users
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Users'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-quorum, not-applied-yet, permission-denied, stopping, stuck, too-many-logins, unauthenticated]
  /auth/users/{name}:
    parameters:
      - {$ref: '#/components/parameters/PathUser'}
    get:
      operationId: getUser
      tags: [auth]
      summary: The roles of a user
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/User'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-quorum, no-user, not-applied-yet, permission-denied, stopping, stuck, too-many-logins, unauthenticated]
    put:
      operationId: addUser
      tags: [auth]
      summary: Add a user
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/Password'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/UsersChanged'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, not-applied, old-version, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, too-many-users, unauthenticated, unknown, user-exists]
    delete:
      operationId: deleteUser
      tags: [auth]
      summary: Delete a user
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/UsersChanged'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, locked-out, no-user, not-applied, old-version, permission-denied, root-needed, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
  /auth/users/{name}/password:
    parameters:
      - {$ref: '#/components/parameters/PathUser'}
    put:
      operationId: setPassword
      tags: [auth]
      summary: Change a password, and end the logins of the user
      x-roles: [client]
      parameters:
        - {name: keep_old, in: query, description: "accept the old password and its tokens this long, from 1s to 720h", schema: {type: string}}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/Password'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/UsersChanged'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, locked-out, no-user, not-applied, old-version, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, two-passwords, unauthenticated, unknown]
  /auth/users/{name}/roles/{role}:
    parameters:
      - {$ref: '#/components/parameters/PathUser'}
      - {$ref: '#/components/parameters/PathRole'}
    put:
      operationId: grantRole
      tags: [auth]
      summary: Give a user a role
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/UsersChanged'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, no-role, no-user, not-applied, old-version, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, too-many-users, unauthenticated, unknown]
    delete:
      operationId: revokeRole
      tags: [auth]
      summary: Take a role from a user
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/UsersChanged'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, locked-out, no-user, not-applied, not-granted, old-version, permission-denied, root-needed, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
  /auth/roles:
    get:
      operationId: listRoles
      tags: [auth]
      summary: List roles
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Roles'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-quorum, not-applied-yet, permission-denied, stopping, stuck, too-many-logins, unauthenticated]
  /auth/roles/{name}:
    parameters:
      - {$ref: '#/components/parameters/PathUser'}
    get:
      operationId: getRole
      tags: [auth]
      summary: What a role may do
      x-roles: [learner, client]
      parameters:
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Role'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, no-quorum, no-role, not-applied-yet, permission-denied, stopping, stuck, too-many-logins, unauthenticated]
    put:
      operationId: addRole
      tags: [auth]
      summary: Add a role, which may do nothing yet
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/UsersChanged'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, not-applied, old-version, permission-denied, role-exists, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, too-many-users, unauthenticated, unknown]
    delete:
      operationId: deleteRole
      tags: [auth]
      summary: Delete a role, also from all users
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/UsersChanged'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, no-role, not-applied, old-version, permission-denied, root-needed, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
  /auth/roles/{name}/permissions:
    parameters:
      - {$ref: '#/components/parameters/PathUser'}
    put:
      operationId: grantPermission
      tags: [auth]
      summary: Let a role access a key, a range or a prefix, in place of what it was allowed there
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/PermissionBody'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/UsersChanged'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, no-role, not-applied, old-version, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, too-many-users, unauthenticated, unknown]
    delete:
      operationId: revokePermission
      tags: [auth]
      summary: Take back what a role was allowed on exactly this key, range or prefix
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/key'}
        - {$ref: '#/components/parameters/end'}
        - {$ref: '#/components/parameters/prefix'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/UsersChanged'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, burnt, confirmed, disk-full, key-reused, late, no-role, not-applied, not-granted, old-version, permission-denied, session_expired, stopping, stuck, too-large, too-many-keys, too-many-logins, unauthenticated, unknown]
  # For operators. POST /chosen, /highest and /repair are for nodes.
  /health:
    get:
      operationId: getHealth
      tags: [operators]
      summary: Who the node is, and how it does
      x-roles: [proposer, acceptor, learner, client]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Health'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, stuck]
    head:
      operationId: headHealth
      tags: [operators]
      summary: As GET, without the body
      x-roles: [proposer, acceptor, learner, client]
      responses:
        "200": {description: "it was done"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, stuck]
  /livez:
    get:
      operationId: getLiveness
      tags: [operators]
      summary: The loop and the disk move
      x-roles: [proposer, acceptor, learner, client]
      responses:
        "200": {$ref: '#/components/responses/text_answer'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, stuck]
    head:
      operationId: headLiveness
      tags: [operators]
      summary: As GET, without the body
      x-roles: [proposer, acceptor, learner, client]
      responses:
        "200": {description: "it was done"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, stuck]
  /readyz:
    get:
      operationId: getReadiness
      tags: [operators]
      summary: The node can take its part
      x-roles: [proposer, acceptor, learner, client]
      responses:
        "200": {$ref: '#/components/responses/text_answer'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, mute, not-applied-yet, starting, stuck, unavailable]
    head:
      operationId: headReadiness
      tags: [operators]
      summary: As GET, without the body
      x-roles: [proposer, acceptor, learner, client]
      responses:
        "200": {description: "it was done"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, mute, not-applied-yet, starting, stuck]
  /metrics:
    get:
      operationId: getMetrics
      tags: [operators]
      summary: Counters, in the text form of Prometheus
      x-roles: [proposer, acceptor, learner, client]
      responses:
        "200": {$ref: '#/components/responses/text_answer'}
        default: {$ref: '#/components/responses/Refusal'}
  /machine/livez:
    get:
      operationId: getMachineLiveness
      tags: [operators]
      summary: No running node of the machine is stuck
      x-roles: [machine]
      responses:
        "200": {$ref: '#/components/responses/text_answer'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, stuck]
  /machine/readyz:
    get:
      operationId: getMachineReadiness
      tags: [operators]
      summary: All nodes of the machine are ready, and it serves writes
      x-roles: [machine]
      parameters:
        - {name: Paxos-Allow, in: header, description: machines that wait together for init are ready too, schema: {type: string, enum: [uninitialised]}}
      responses:
        "200": {$ref: '#/components/responses/text_answer'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, mute, not-applied-yet, starting, stopped, stuck, unavailable]
  /machine/metrics:
    get:
      operationId: getMachineMetrics
      tags: [operators]
      summary: The counters of the process and of all its nodes
      x-roles: [machine]
      responses:
        "200": {$ref: '#/components/responses/text_answer'}
        default: {$ref: '#/components/responses/Refusal'}
  /openapi.yaml:
    get:
      operationId: getOpenAPI
      tags: [operators]
      summary: This description
      x-roles: [proposer, acceptor, learner, client]
      responses:
        "200": {$ref: '#/components/responses/yaml'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request]
  /view-logs:
    get:
      operationId: listEvents
      tags: [operators]
      summary: The inner state and the events of the protocol
      x-roles: [proposer, acceptor, learner, client]
      parameters:
        - {$ref: '#/components/parameters/since'}
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/kind'}
        - {$ref: '#/components/parameters/format'}
        - {$ref: '#/components/parameters/follow'}
        - {name: slot, in: query, schema: {type: integer}, description: "only the events about this slot"}
        - {name: newest, in: query, schema: {type: boolean}, description: "with since: skip the oldest events, and count them"}
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, stuck]
  /slow:
    get:
      operationId: listSlowRequests
      tags: [operators]
      summary: The latest slow requests at this node
      x-roles: [learner, client]
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/SlowRequests'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-learner, permission-denied, stuck, too-many-logins, unauthenticated]
  /leader:
    get:
      operationId: getLeader
      tags: [operators]
      summary: Who leads, as this proposer sees it
      x-roles: [proposer]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Leader'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, stuck]
  /gossip/nodes:
    get:
      operationId: listNodes
      tags: [operators]
      summary: Who is out there
      description: A member has "etcd", a URL, if it answers etcd's API.
      x-roles: [proposer, acceptor, learner, client]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Nodes'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request]
  /members:
    get:
      operationId: getMembers
      tags: [operators]
      summary: The configuration, and the disks and learners that answer
      x-roles: [learner]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/Membership'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, not-initialised, stopping, stuck]
    post:
      operationId: changeMembers
      tags: [operators]
      summary: Change the acceptors, the learners or the sizes of quorums
      x-roles: [learner]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      security: [{}, {basic: []}, {bearer: []}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/MemberChange'}}}}
      responses:
        "200":
          description: "the change is in the log; it may not be complete yet"
          content: {application/json: {schema: {$ref: '#/components/schemas/Membership'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, change-under-way, learner-too-small, machine-alone, no-room-for-twins, not-applied, not-applied-yet, not-in-log, not-initialised, other-base, permission-denied, stopping, stuck, too-few-answer, too-large, too-many-logins, too-sudden, unauthenticated, unknown, wrong-release]
  /version:
    post:
      operationId: raiseVersion
      tags: [operators]
      summary: Raise the cluster's version without waiting for --raise-after
      x-roles: [learner]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/ClusterVersion'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, not-initialised, permission-denied, stopping, stuck, too-many-logins, unauthenticated, unknown, wrong-release]
  /retire:
    post:
      operationId: retireProposer
      tags: [operators]
      summary: Hand over, and stand for election no more until the next start
      x-roles: [proposer]
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, last-proposer, stopping, stuck]
  /lower-tls:
    post:
      operationId: lowerTLS
      tags: [operators]
      summary: Lower the cluster's TLS requirement to this node's --tls-require
      x-roles: [proposer, acceptor, learner, client]
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request]
  /chosen:
    get:
      operationId: listChosen
      tags: [operators]
      summary: Chosen entries of the log
      x-roles: [learner]
      parameters:
        - {$ref: '#/components/parameters/from'}
        - {$ref: '#/components/parameters/limit'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosChosen'}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, permission-denied, stuck, too-many-logins, truncated, unauthenticated]
    post:
      operationId: deliverChosen
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [learner]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosChosenBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /slots:
    get:
      operationId: listSlots
      tags: [operators]
      summary: The ballots of the votes or of the chosen slots, without values
      x-roles: [acceptor, learner]
      parameters:
        - {$ref: '#/components/parameters/from'}
        - {$ref: '#/components/parameters/limit'}
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, stuck]
  /highest:
    get:
      operationId: getHighestSlot
      tags: [operators]
      summary: The highest slot that this acceptor accepted
      x-roles: [acceptor]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosHighestIs'}}}
        "409":
          description: "a refusal that is a message"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosNack'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, not-initialised, stuck]
    post:
      operationId: deliverHighest
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [acceptor]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosHighestBody'}
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosHighestIs'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /archive:
    put:
      operationId: reportArchive
      tags: [operators]
      summary: Report the state of a continuous backup, so that the learner keeps the log that it lacks
      x-roles: [learner]
      requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/Archive'}}}}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "it is noted"
          content: {application/json: {schema: {type: object}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, permission-denied, stuck, too-many-archives, too-many-logins, unauthenticated]
  /snapshot:
    get:
      operationId: getSnapshot
      tags: [operators]
      summary: The whole state, in the binary form of the state machine
      x-roles: [learner]
      security: [{}, {basic: []}, {bearer: []}]
      parameters:
        - {name: latest, in: query, allowEmptyValue: true, description: include every write that was acknowledged before, schema: {type: boolean}}
      responses:
        "200": {$ref: '#/components/responses/snapshot'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-quorum, not-applied-yet, permission-denied, stuck, too-many-logins, unauthenticated]
    put:
      operationId: installSnapshot
      tags: [operators]
      summary: Give a learner without a state the one with which its cluster begins; the body is a backup
      x-roles: [learner]
      requestBody: {$ref: '#/components/requestBodies/bytes'}
      responses:
        "200":
          description: "the state is on the learner's disk"
          content: {application/json: {schema: {$ref: '#/components/schemas/Installed'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, not-blank, stopping, stuck]
  /recover:
    get:
      operationId: getRecoveryState
      tags: [operators]
      summary: The whole state of a learner that has left its cluster, for paxosctl recover
      x-roles: [learner]
      responses:
        "200": {$ref: '#/components/responses/snapshot'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, not-left, stuck]
    post:
      operationId: runRecoveryStep
      tags: [operators]
      summary: A step of paxosctl recover, which cannot be taken back
      x-roles: [acceptor, learner]
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/RecoveryStep'}}}}
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, not-left, stopping, stuck, too-large]
    put:
      operationId: installRecoveredState
      tags: [operators]
      summary: Give a learner that has left its cluster the state of the recovered one; the body is a backup
      x-roles: [learner]
      requestBody: {$ref: '#/components/requestBodies/bytes'}
      responses:
        "200":
          description: "the state is on the learner's disk"
          content: {application/json: {schema: {$ref: '#/components/schemas/Installed'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, not-blank, not-left, stopping, stuck]
  /repair:
    get:
      operationId: listLostValues
      tags: [operators]
      summary: The values that this learner has lost, and whether it waits for one
      x-roles: [learner]
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, stopping, stuck]
    put:
      operationId: repairValue
      tags: [operators]
      summary: Hand a lost value to this learner, which checks its hash
      x-roles: [learner]
      requestBody: {$ref: '#/components/requestBodies/bytes'}
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-such-key, too-large]
    post:
      operationId: fetchValue
      tags: [nodes]
      summary: A value that is damaged at the learner that asks
      x-roles: [learner]
      requestBody: {$ref: '#/components/requestBodies/bytes'}
      responses:
        "200": {description: "the value", content: {application/octet-stream: {}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-such-key, stopping, stuck, too-large]
  # For the web page.
  /ui:
    get:
      operationId: redirectToPage
      tags: [page]
      summary: Leads to the web page
      x-roles: [client]
      responses:
        "302": {description: "to ui/"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request]
  /ui/:
    get:
      operationId: getPage
      tags: [page]
      summary: The web page
      x-roles: [client]
      responses:
        "200": {description: HTML}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request]
  /ui/static/{file}:
    get:
      operationId: getPageFile
      tags: [page]
      summary: A file of the web page
      x-roles: [client]
      parameters:
        - {name: file, in: path, required: true, schema: {type: string}}
      responses:
        "200": {description: the file}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request]
  /ui/api/feed:
    get:
      operationId: getPageFeed
      tags: [page]
      summary: The states and events of all nodes, as server-sent events
      x-roles: [client]
      responses:
        "200": {description: "snapshot, change, alive and resync", content: {text/event-stream: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, too-many-pages]
  /ui/api/log:
    get:
      operationId: getPageLog
      tags: [page]
      summary: GET /slots of all acceptors and learners
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/from'}
        - {$ref: '#/components/parameters/limit'}
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request]
  /ui/api/slots/{slot}:
    get:
      operationId: getPageSlot
      tags: [page]
      summary: The events of all nodes about one slot
      x-roles: [client]
      parameters:
        - {name: slot, in: path, required: true, schema: {type: string}}
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request]
  /ui/api/nodes/{id}:
    get:
      operationId: getPageNode
      tags: [page]
      summary: GET /view-logs of one node
      x-roles: [client]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer]
  /ui/api/values:
    get:
      operationId: getPageValues
      tags: [page]
      summary: GET /labels of all acceptors, as far as the caller may read the keys
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/from'}
        - {$ref: '#/components/parameters/limit'}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200": {$ref: '#/components/responses/object'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-learner, too-many-logins, unauthenticated]
  /ui/api/hand/{id}/{message}:
    post:
      operationId: sendByHand
      tags: [page]
      summary: Passes a move by hand on to a node, and returns its answer and a command line for curl
      x-roles: [client]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
        - {name: message, in: path, required: true, schema: {type: string, enum: [hold, release, prepare, accept]}}
      requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/ShortMessage'}}}}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200": {$ref: '#/components/responses/object'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, change-under-way, no-answer, not-local, permission-denied, scene-playing, too-large, too-many-logins, unauthenticated]
  /ui/api/scenes:
    get:
      operationId: listScenes
      tags: [page]
      summary: The scenes
      x-roles: [client]
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request]
  /ui/api/scenes/{name}:
    post:
      operationId: playScene
      tags: [page]
      summary: Plays a scene until the request ends
      x-roles: [client]
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
        - {name: confirm, in: query, schema: {type: boolean}, description: "allows a scene to delete a disk"}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200": {description: "one event for each step", content: {text/event-stream: {schema: {type: string}}}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, not-local, permission-denied, scene-playing, too-many-logins, unauthenticated]
  /ui/api/next:
    post:
      operationId: continueScene
      tags: [page]
      summary: Continues the scene that waits
      x-roles: [client]
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "204": {description: done}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, permission-denied, too-many-logins, unauthenticated]
  /ui/api/faults:
    post:
      operationId: startFault
      tags: [page]
      summary: Kills, pauses or cuts off a node of a local cluster for a time
      x-roles: [client]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [kind, node]
              properties:
                kind: {type: string, enum: [kill, pause, cut]}
                node: {type: string}
                seconds: {type: integer, minimum: 1, maximum: 300, default: 30}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200": {$ref: '#/components/responses/object'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, not-local, permission-denied, too-many-logins, unauthenticated]
    delete:
      operationId: endFaults
      tags: [page]
      summary: Ends all faults of a local cluster
      x-roles: [client]
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200": {$ref: '#/components/responses/object'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, not-local, permission-denied, too-many-logins, unauthenticated]
  # For nodes.
  /init:
    post:
      operationId: initCluster
      tags: [nodes]
      summary: Makes a new cluster of blank nodes, as paxosctl init does
      x-roles: [acceptor]
      parameters:
        - {name: force, in: query, allowEmptyValue: true, description: initialise although a listed learner does not answer, schema: {type: boolean}}
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosInitBody'}
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosInitialised'}}}
        "202":
          description: "it was taken, and is not done"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosInitialised'}}}
        "409":
          description: "a refusal that is a message"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosInitialised'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, no-learner, not-initialised, open-cluster, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /gossip:
    post:
      operationId: joinGossip
      tags: [nodes]
      summary: Introduce nodes to each other
      x-roles: [proposer, acceptor, learner, client]
      requestBody: {$ref: '#/components/requestBodies/Join'}
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer]
  /hold:
    post:
      operationId: holdProposer
      tags: [nodes]
      summary: Keeps the proposer from leading for a time
      x-roles: [proposer]
      parameters:
        - {name: for, in: query, schema: {type: string, default: 10m}, description: "from 1s to 30m"}
        - {name: successor, in: query, schema: {type: string}, description: the proposer that takes over at once}
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, stuck]
    delete:
      operationId: releaseProposer
      tags: [nodes]
      summary: Ends a hold
      x-roles: [proposer]
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, stuck]
  /labels:
    get:
      operationId: listLabels
      tags: [nodes]
      summary: The first command of the vote in each of up to 16 slots, with the beginning of its value
      x-roles: [acceptor]
      parameters:
        - {$ref: '#/components/parameters/from'}
        - {$ref: '#/components/parameters/limit'}
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, stuck]
  /query:
    post:
      operationId: queryLearner
      tags: [nodes]
      summary: A question of a client service, for programs of etcd and Consul
      x-roles: [learner]
      parameters:
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/max_age'}
        - {$ref: '#/components/parameters/session_token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/SessionTokenParameter'}
      requestBody:
        required: true
        content: {application/octet-stream: {}}
      security: [{}, {basic: []}, {bearer: []}]
      responses:
        "200":
          description: "the answer, from one state"
          content: {application/octet-stream: {}}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Denied'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, compacted, no-answer, no-quorum, not-applied-yet, permission-denied, stopping, stuck, too-large, too-many-logins, unauthenticated, value-lost]
  /witness:
    post:
      operationId: askWitness
      tags: [nodes]
      summary: What the acceptor has promised and accepted; nodes ask this to judge a message by hand
      x-roles: [acceptor]
      requestBody: {content: {application/json: {schema: {type: object}}}}
      responses:
        "200": {$ref: '#/components/responses/object'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, stopping, stuck, too-large, wrong-cluster]
  /accept:
    post:
      operationId: deliverAccept
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [acceptor]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosAcceptBody'}
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {anyOf: [{$ref: '#/components/schemas/PaxosAccepted'}, {$ref: '#/components/schemas/ShortAnswer'}]}}}
        "409":
          description: "a refusal that is a message, or a rule that the sender has broken"
          content:
            application/json: {schema: {$ref: '#/components/schemas/PaxosNack'}}
            application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, broken-rule, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /accepted:
    post:
      operationId: deliverAccepted
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [proposer]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosAcceptedBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /begin:
    post:
      operationId: deliverBegin
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [acceptor]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosBeginBody'}
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosInitialised'}}}
        "202":
          description: "it was taken, and is not done"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosInitialised'}}}
        "409":
          description: "a refusal that is a message"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosInitialised'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /catch-up:
    post:
      operationId: deliverCatchUp
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [acceptor, learner]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosCatchUpBody'}
      responses:
        "200": {$ref: '#/components/responses/PaxosChosenOrVoted'}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /configured:
    post:
      operationId: deliverConfigured
      tags: [nodes]
      summary: With Upgrade, a stream of messages; by hand this message is refused
      x-roles: [proposer, acceptor, learner, client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosConfigured'}
      responses:
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /enroll:
    post:
      operationId: deliverEnroll
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [acceptor]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosEnrollBody'}
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosFormed'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /finish:
    post:
      operationId: deliverFinish
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [proposer]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosFinishBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /form:
    post:
      operationId: deliverForm
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [acceptor]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosFormBody'}
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosFormed'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /formed:
    post:
      operationId: deliverFormed
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [acceptor]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosFormedBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /handover:
    post:
      operationId: deliverHandover
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [proposer]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosHandoverBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /heard:
    post:
      operationId: deliverHeard
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [proposer]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosHeardBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /heartbeat:
    post:
      operationId: deliverHeartbeat
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [acceptor]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosHeartbeatBody'}
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosHeard'}}}
        "409":
          description: "a refusal that is a message"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosNack'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /highest-is:
    post:
      operationId: deliverHighestIs
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [learner]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosHighestIsBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /initialised:
    post:
      operationId: deliverInitialised
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [acceptor]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosInitialisedBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /kept:
    post:
      operationId: deliverKept
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [acceptor]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosKeptBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /learn:
    post:
      operationId: deliverLearn
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [learner]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosLearnBody'}
      responses:
        "200":
          description: "the answer to the short form"
          content: {application/json: {schema: {$ref: '#/components/schemas/ShortAnswer'}}}
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, broken-rule, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /locate:
    post:
      operationId: deliverLocate
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [proposer]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosLocateBody'}
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosRoute'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /nack:
    post:
      operationId: deliverNack
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [proposer, learner]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosNackBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /notify:
    post:
      operationId: deliverNotify
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosNotifyBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /prepare:
    post:
      operationId: deliverPrepare
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [acceptor]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosPrepareBody'}
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {anyOf: [{$ref: '#/components/schemas/PaxosPromise'}, {$ref: '#/components/schemas/ShortAnswer'}]}}}
        "409":
          description: "a refusal that is a message, or a rule that the sender has broken"
          content:
            application/json: {schema: {$ref: '#/components/schemas/PaxosNack'}}
            application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, broken-rule, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /promise:
    post:
      operationId: deliverPromise
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [proposer]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosPromiseBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /propose:
    post:
      operationId: deliverPropose
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [proposer]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/Proposal'}
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosProposed'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, disk-full, no-answer, not-applied, not-initialised, not-leading, stopping, stuck, too-large, unknown, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /proposed:
    post:
      operationId: deliverProposed
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [proposer, learner, client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosProposedBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /refused:
    post:
      operationId: deliverRefused
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [proposer, learner, client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosRefusedBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /route:
    post:
      operationId: deliverRoute
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [proposer, client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosRouteBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /snapshot-ask:
    post:
      operationId: deliverSnapshotAsk
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [learner]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosSnapshotAskBody'}
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosSnapshotPart'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /snapshot-part:
    post:
      operationId: deliverSnapshotPart
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [learner]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosSnapshotPartBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /state-is:
    post:
      operationId: deliverStateIs
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [learner]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosStateIsBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /survey:
    post:
      operationId: deliverSurvey
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [acceptor]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosSurveyBody'}
      responses:
        "200":
          description: "it was done"
          content: {application/json: {schema: {$ref: '#/components/schemas/PaxosSurveyed'}}}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /surveyed:
    post:
      operationId: deliverSurveyed
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [proposer, acceptor, learner, client]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosSurveyedBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
  /voted:
    post:
      operationId: deliverVoted
      tags: [nodes]
      summary: The message of this name, by hand; or, with Upgrade, a stream of messages
      x-roles: [learner]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/PaxosVotedBody'}
      responses:
        "204": {description: "it was taken, and has no answer"}
        default: {$ref: '#/components/responses/Refusal'}
      x-problems: [bad-request, no-answer, not-initialised, stopping, stuck, too-large, wrong-cluster, wrong-configuration, wrong-node, wrong-protocol, wrong-release]
components:
  securitySchemes:
    basic: {type: http, scheme: basic, description: "a user's name and password"}
    bearer: {type: http, scheme: bearer, description: "a token of POST /auth/login"}
  parameters:
    ttl: {name: ttl, in: query, schema: {type: string}, description: "how long the token is good, such as 12h; by default 1h, at most 720h"}
    timeout: {name: timeout, in: query, schema: {type: string}, description: "how long to wait, from 1ms to 1m, such as 500ms; by default --request-timeout"}
    consistency: {name: consistency, in: query, schema: {type: string, enum: [linearizable, session, bounded, stale]}, description: "linearizable (default), session, bounded or stale"}
    max_age: {name: max_age, in: query, schema: {type: string}, description: "with consistency=bounded: how old the state may be, such as 500ms"}
    session_token: {name: session_token, in: query, schema: {type: string}, description: "with consistency=session: what the reader has seen; also as the header Paxos-Session-Token"}
    prefix: {name: prefix, in: query, allowEmptyValue: true, schema: {type: boolean}, description: "all keys that begin with the key"}
    all: {name: all, in: query, allowEmptyValue: true, schema: {type: boolean}, description: "confirms an empty prefix or start of a range"}
    import: {name: import, in: query, allowEmptyValue: true, schema: {type: boolean}, description: "each line is a key as a read gives it, {\"key\":…,\"value\":…}, and is put"}
    watch_prefix: {name: prefix, in: query, schema: {type: string}, description: "all keys that begin with this; empty for all keys"}
    start: {name: start, in: query, schema: {type: string}, description: "the first key, in place of a key in the path"}
    end: {name: end, in: query, schema: {type: string}, description: "the keys from the key up to, not including, this one; %00 for all from the key on"}
    limit: {name: limit, in: query, schema: {type: integer}, description: "how many at most"}
    page_parameter: {name: page, in: query, schema: {type: string}, description: "where a page of the same range said that it goes on"}
    keys_only: {name: keys_only, in: query, allowEmptyValue: true, schema: {type: boolean}, description: "leave the values out"}
    count_only: {name: count_only, in: query, allowEmptyValue: true, schema: {type: boolean}, description: "only count"}
    revision: {name: revision, in: query, schema: {type: integer, format: int64}, description: "as of this revision"}
    key: {name: key, in: query, schema: {type: string}, description: "the key"}
    from: {name: from, in: query, schema: {type: integer, format: int64}, description: "where to begin"}
    initial: {name: initial, in: query, allowEmptyValue: true, schema: {type: boolean}, description: "give the present keys first, as events \"present\", and then every change after them"}
    prev: {name: prev, in: query, allowEmptyValue: true, schema: {type: boolean}, description: "give what was there before, too"}
    filter: {name: filter, in: query, schema: {type: string, enum: [put, delete]}, description: "only put, or only delete"}
    lease_parameter: {name: lease, in: query, schema: {type: string}, description: "the lease that the key is attached to"}
    keep_lease: {name: keep_lease, in: query, allowEmptyValue: true, schema: {type: boolean}, description: "leave the key attached to the lease that it has"}
    token: {name: token, in: query, schema: {type: integer, format: int64}, description: "the token of a place in the queue"}
    queue_parameter: {name: queue, in: query, allowEmptyValue: true, schema: {type: boolean}, description: "stay in the queue when the time is over"}
    position: {name: position, in: query, schema: {type: integer}, description: "where in the slot to begin"}
    slot: {name: slot, in: query, schema: {type: integer, format: int64}, description: "wait until this slot is applied, and give its values only"}
    since: {name: since, in: query, schema: {type: integer, format: int64}, description: "the number of the last event that is known; without it the latest events are given"}
    kind: {name: kind, in: query, schema: {type: string}, description: "kinds of events, separated by commas"}
    format: {name: format, in: query, schema: {type: string, enum: [json, ndjson, text]}, description: "json, ndjson or text"}
    follow: {name: follow, in: query, schema: {type: integer}, description: "1: go on as events happen"}
    wait: {name: wait, in: query, schema: {type: string, enum: [none]}, description: "none: answer at once"}
    session: {name: session, in: query, schema: {type: string}, description: "the session of a command"}
    sequence: {name: sequence, in: query, schema: {type: integer, format: int64}, description: "the sequence of a command in its session"}
    IdempotencyKey: {name: Idempotency-Key, in: header, schema: {type: string}, description: "what is sent twice under one key takes effect once, and is answered alike"}
    IfMatch: {name: If-Match, in: header, schema: {type: string}, description: "the ETag of a read, or * : the key must be there"}
    IfNoneMatch: {name: If-None-Match, in: header, schema: {type: string}, description: "the ETag that the key must not have, or * : it must not be there; of a read: 304 if it has it"}
    IfFence: {name: If-Fence, in: header, schema: {type: string}, description: "lock:token, the name percent-encoded; may be repeated: the lock must be held with that token"}
    SessionTokenParameter: {name: Paxos-Session-Token, in: header, schema: {type: string}, description: "the session token of an earlier answer"}
    LastEventID: {name: Last-Event-ID, in: header, schema: {type: string}, description: "the id of the last event that was seen; the watch goes on after it"}
    Accept: {name: Accept, in: header, schema: {type: string}, description: "application/json for the key with its revisions"}
    PathKey: {name: key, in: path, required: true, schema: {type: string}, description: "the key, percent-encoded; slashes may stand as they are"}
    PathOutcome: {name: key, in: path, required: true, schema: {type: string}, description: "an idempotency key, percent-encoded; or, before a sequence, a session"}
    PathSequence: {name: sequence, in: path, required: true, schema: {type: integer, format: int64}, description: "the sequence of the command in its session"}
    PathLease: {name: id, in: path, required: true, schema: {type: string, pattern: "^[0-9a-f]{16}$"}, description: "the id of the lease"}
    PathName: {name: name, in: path, required: true, schema: {type: string}, description: "the name, percent-encoded, without a slash"}
    PathUser: {name: name, in: path, required: true, schema: {type: string}, description: "the name of the user or role, percent-encoded, without a slash and a colon"}
    PathRole: {name: role, in: path, required: true, schema: {type: string}, description: "the name of a role, percent-encoded"}
  requestBodies:
    Password: {required: true, content: {application/json: {schema: {type: object, description: exactly one of these, properties: {password: {type: string, maxLength: 72}, no_password: {type: boolean, description: "for who logs in with a certificate"}}}}}}
    PermissionBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Permission'}}}}
    bytes: {required: true, content: {application/octet-stream: {schema: {type: string, format: binary}}}}
    text: {required: true, content: {text/plain: {schema: {type: string}}}}
    TxnBody: {content: {application/json: {schema: {$ref: '#/components/schemas/Txn'}}}}
    ModifyBody: {content: {application/json: {schema: {$ref: '#/components/schemas/Modify'}}}}
    Compact: {content: {application/json: {schema: {type: object, required: [revision], properties: {revision: {$ref: '#/components/schemas/Number'}}}}}}
    GrantBody: {content: {application/json: {schema: {$ref: '#/components/schemas/Grant'}}}}
    AcquireBody: {content: {application/json: {schema: {$ref: '#/components/schemas/Acquire'}}}}
    Send:
      content:
        application/json:
          schema:
            oneOf:
              - {type: object, required: [value], properties: {value: {type: string}, key: {type: string, maxLength: 256}}}
              - {$ref: '#/components/schemas/Orders'}
        application/x-ndjson: {schema: {$ref: '#/components/schemas/Order'}}
    Many:
      content:
        application/json: {schema: {$ref: '#/components/schemas/Orders'}}
        application/x-ndjson: {schema: {oneOf: [{$ref: '#/components/schemas/Order'}, {$ref: '#/components/schemas/KV'}]}}
    Join: {content: {application/json: {schema: {type: object, required: [join], properties: {join: {type: array, minItems: 1, maxItems: 64, items: {type: string}}}}}}}
    Proposal: {content: {application/json: {schema: {oneOf: [{$ref: '#/components/schemas/PaxosPropose'}, {type: object, required: [value], properties: {value: {type: string}, key: {type: string}}}]}}, application/x-paxos: {}}}
    PaxosFinishBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosFinish'}}, application/x-paxos: {}}}
    PaxosHandoverBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosHandover'}}, application/x-paxos: {}}}
    PaxosConfigured: {content: {application/json: {schema: {type: object, required: [configuration], properties: {configuration: {$ref: '#/components/schemas/Configuration'}}}}, application/x-paxos: {}}}
    PaxosSurveyedBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosSurveyed'}}, application/x-paxos: {}}}
    PaxosPromiseBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosPromise'}}, application/x-paxos: {}}}
    PaxosAcceptedBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosAccepted'}}, application/x-paxos: {}}}
    PaxosHeardBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosHeard'}}, application/x-paxos: {}}}
    PaxosLocateBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosLocate'}}, application/x-paxos: {}}}
    PaxosRouteBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosRoute'}}, application/x-paxos: {}}}
    PaxosNackBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosNack'}}, application/x-paxos: {}}}
    PaxosInitBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosInit'}}, application/x-paxos: {}}}
    PaxosSurveyBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosSurvey'}}, application/x-paxos: {}}}
    PaxosPrepareBody: {content: {application/json: {schema: {anyOf: [{$ref: '#/components/schemas/PaxosPrepare'}, {$ref: '#/components/schemas/ShortMessage'}]}}, application/x-paxos: {}}}
    PaxosAcceptBody: {content: {application/json: {schema: {anyOf: [{$ref: '#/components/schemas/PaxosAccept'}, {$ref: '#/components/schemas/ShortMessage'}]}}, application/x-paxos: {}}}
    PaxosHeartbeatBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosHeartbeat'}}, application/x-paxos: {}}}
    PaxosHighestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosHighest'}}, application/x-paxos: {}}}
    PaxosCatchUpBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosCatchUp'}}, application/x-paxos: {}}}
    PaxosInitialisedBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosInitialised'}}, application/x-paxos: {}}}
    PaxosBeginBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosBegin'}}, application/x-paxos: {}}}
    PaxosFormBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosForm'}}, application/x-paxos: {}}}
    PaxosFormedBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosFormed'}}, application/x-paxos: {}}}
    PaxosEnrollBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosEnroll'}}, application/x-paxos: {}}}
    PaxosKeptBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosKept'}}, application/x-paxos: {}}}
    PaxosLearnBody: {content: {application/json: {schema: {anyOf: [{$ref: '#/components/schemas/PaxosLearn'}, {$ref: '#/components/schemas/ShortMessage'}]}}, application/x-paxos: {}}}
    PaxosVotedBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosVoted'}}, application/x-paxos: {}}}
    PaxosChosenBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosChosen'}}, application/x-paxos: {}}}
    PaxosHighestIsBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosHighestIs'}}, application/x-paxos: {}}}
    PaxosStateIsBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosStateIs'}}, application/x-paxos: {}}}
    PaxosSnapshotAskBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosSnapshotAsk'}}, application/x-paxos: {}}}
    PaxosSnapshotPartBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosSnapshotPart'}}, application/x-paxos: {}}}
    PaxosProposedBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosProposed'}}, application/x-paxos: {}}}
    PaxosRefusedBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosRefused'}}, application/x-paxos: {}}}
    PaxosNotifyBody: {content: {application/json: {schema: {$ref: '#/components/schemas/PaxosNotify'}}, application/x-paxos: {}}}
  responses:
    value_answer:
      description: the value, or a page of keys
      headers:
        Paxos-Revision: {schema: {type: string}}
        Paxos-Applied: {schema: {type: string}}
        Paxos-Consistency: {schema: {type: string}}
        Paxos-Age-Ms: {schema: {type: string}}
        Paxos-Not-Caught-Up: {schema: {type: string}}
        Paxos-Learner: {schema: {type: string}}
        Paxos-Session-Token: {schema: {type: string}}
        ETag: {schema: {type: string}}
        Paxos-Create-Revision: {schema: {type: string}}
        Paxos-Mod-Revision: {schema: {type: string}}
        Paxos-Version: {schema: {type: string}}
        Paxos-Lease: {schema: {type: string}}
      content:
        text/plain: {schema: {type: string}}
        application/octet-stream: {schema: {type: string, format: binary}}
        application/json: {schema: {oneOf: [{$ref: '#/components/schemas/Got'}, {$ref: '#/components/schemas/Keys'}]}}
    PageOrGot: {description: a page of values or a key, content: {application/json: {schema: {oneOf: [{$ref: '#/components/schemas/Page'}, {$ref: '#/components/schemas/Got'}]}}}}
    PaxosChosenOrVoted: {description: what the node knows, content: {application/json: {schema: {oneOf: [{$ref: '#/components/schemas/PaxosChosen'}, {$ref: '#/components/schemas/PaxosVoted'}]}}}}
    text_answer: {description: a text, content: {text/plain: {schema: {type: string}}}}
    yaml: {description: this file, content: {application/yaml: {schema: {type: string}}}}
    object: {description: an object, content: {application/json: {schema: {type: object}}}}
    events:
      description: >-
        Events change (id and data.revision are the revision, data is Changes), progress (everything up to the id was told)
        and, last of all, resync (the history is gone; data is Resync) or unavailable (the node may be cut off; data is a
        Problem). With the header "Prefer: heartbeat", progress comes every 1.5 s.
      content: {text/event-stream: {schema: {oneOf: [{$ref: '#/components/schemas/Changes'}, {$ref: '#/components/schemas/Progress'}, {$ref: '#/components/schemas/Resync'}, {$ref: '#/components/schemas/Problem'}]}}}
    snapshot:
      description: the state; the trailer Paxos-Digest is the SHA-256 of the body
      headers:
        Paxos-Applied: {schema: {type: string}}
        Paxos-Cluster: {schema: {type: string}}
      content: {application/octet-stream: {schema: {type: string, format: binary}}}
    many_answer:
      description: what became of each, in the order of the commands
      content:
        application/json: {schema: {$ref: '#/components/schemas/Answers'}}
        application/x-ndjson: {schema: {$ref: '#/components/schemas/Answer'}}
    Unauthenticated:
      description: nobody is logged in, or not any more; nothing was changed
      headers: {WWW-Authenticate: {schema: {type: string}}}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Denied: {description: the user does not have the right; nothing was changed, content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}}
    Refusal: {description: why it was refused, content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}}
  schemas:
    Number: {type: string, pattern: "^-?[0-9]+$", description: "a 64-bit number in decimal"}
    LeaseID: {type: string, pattern: "^[0-9a-f]{16}$"}
    Login:
      type: object
      required: [enabled]
      properties:
        enabled: {type: boolean, description: "false: the store needs no users, and the rest is not there"}
        user: {type: string}
        generation: {$ref: '#/components/schemas/Number'}
        root: {type: boolean, description: they may do everything}
        token: {type: string, description: "for a header Authorization: Bearer TOKEN"}
        expires: {type: string, format: date-time}
        key_id: {$ref: '#/components/schemas/Number'}
        old_password: {type: boolean, description: "the password has been replaced, and is accepted only for a while"}
    Logout: {type: object, required: [all], properties: {all: {type: boolean, description: all tokens of the user have ended}}}
    Auth:
      type: object
      required: [enabled, revision]
      properties:
        enabled: {type: boolean}
        revision: {$ref: '#/components/schemas/Number'}
        user: {type: string, description: who asks}
        roles: {type: array, items: {type: string}}
    Users: {type: object, required: [users], properties: {users: {type: array, items: {type: string}}}}
    User: {type: object, required: [name, roles], properties: {name: {type: string}, roles: {type: array, items: {type: string}}}}
    Roles: {type: object, required: [roles], properties: {roles: {type: array, items: {type: string}}}}
    Role: {type: object, required: [name, permissions], properties: {name: {type: string}, permissions: {type: array, items: {$ref: '#/components/schemas/Permission'}}}}
    Permission:
      type: object
      required: [access]
      properties:
        key: {type: string}
        key_base64: {type: string, contentEncoding: base64, description: in place of key if that is not UTF-8}
        end: {type: string, description: the first key that is not meant any more}
        end_base64: {type: string, contentEncoding: base64, description: in place of end if that is not UTF-8}
        prefix: {type: boolean, description: "all keys that begin with key; without one, all keys"}
        access: {type: string, enum: [read, write, readwrite]}
    UsersChanged:
      type: object
      properties:
        slot: {$ref: '#/components/schemas/Number'}
        position: {type: integer}
        session: {type: string}
        sequence: {$ref: '#/components/schemas/Number'}
        idempotency_key: {type: string}
        outcome: {type: string}
        client: {type: string}
        session_token: {type: string}
    Modify:
      type: object
      description: exactly one of these
      properties:
        increment: {$ref: '#/components/schemas/Number'}
        append: {description: any JSON value}
        swap:
          type: object
          properties:
            old: {type: [string, "null"], description: null means that the key must not be there}
            old_base64: {type: string, contentEncoding: base64}
            new: {type: string}
            new_base64: {type: string, contentEncoding: base64}
    Grant:
      type: object
      description: one of ttl and ttl_ms is needed
      properties:
        ttl: {type: string, description: "a duration such as 30s"}
        ttl_ms: {$ref: '#/components/schemas/Number'}
        lease: {$ref: '#/components/schemas/LeaseID'}
    Archive:
      type: object
      required: [place, next, age_seconds]
      properties:
        place: {type: string}
        next: {$ref: '#/components/schemas/Number'}
        empty: {type: boolean, description: it has no base yet}
        age_seconds: {type: number, description: it can restore all writes that are older}
        silent_seconds: {type: number, description: since the follower's last report}
        gap_ended: {type: string, description: the end of the newest period that it cannot restore}
        forked: {type: string, description: when its follower found that the cluster has lost writes; for a day}
        problem: {type: string}
    Acquire:
      type: object
      properties:
        ttl: {type: string, description: "a duration such as 30s; 30s without a lease"}
        ttl_ms: {$ref: '#/components/schemas/Number'}
        lease: {$ref: '#/components/schemas/LeaseID'}
        value: {type: string}
    AppendOp:
      type: object
      properties:
        key: {type: string}
        key_base64: {type: string, contentEncoding: base64, description: in place of key if that is not UTF-8}
        item: {description: any JSON value}
    Changes:
      type: object
      properties:
        revision: {$ref: '#/components/schemas/Number'}
        present: {type: string, enum: [begin, keys, end], description: "of present keys, not of changes"}
        events: {type: array, items: {$ref: '#/components/schemas/KeyEvent'}}
    ClusterVersion:
      type: object
      properties:
        version: {$ref: '#/components/schemas/Number'}
        next: {$ref: '#/components/schemas/Number'}
        missing: {type: array, items: {type: string}}
        raised_in_seconds: {type: number}
    Compacted:
      type: object
      properties:
        revision: {$ref: '#/components/schemas/Number'}
        compacted: {$ref: '#/components/schemas/Number'}
        slot: {$ref: '#/components/schemas/Number'}
        position: {type: integer}
        session: {type: string}
        sequence: {$ref: '#/components/schemas/Number'}
        idempotency_key: {type: string}
        outcome: {type: string}
        client: {type: string}
        session_token: {type: string}
    Condition:
      type: object
      properties:
        key: {type: string}
        key_base64: {type: string, contentEncoding: base64, description: in place of key if that is not UTF-8}
        prefix: {type: boolean}
        end: {type: string}
        end_base64: {type: string, contentEncoding: base64, description: in place of end if that is not UTF-8}
        is: {type: string, description: "=, !=, < or >", pattern: "^(=|!=|<|>)$", default: "="}
        value: {type: string}
        value_base64: {type: string, contentEncoding: base64}
        version: {$ref: '#/components/schemas/Number'}
        create_revision: {$ref: '#/components/schemas/Number'}
        mod_revision: {$ref: '#/components/schemas/Number'}
        lease: {$ref: '#/components/schemas/LeaseID'}
    Cursor:
      type: object
      properties:
        slot: {$ref: '#/components/schemas/Number'}
        position: {type: integer}
    DeleteOp:
      type: object
      properties:
        key: {type: string}
        key_base64: {type: string, contentEncoding: base64, description: in place of key if that is not UTF-8}
        prefix: {type: boolean}
        end: {type: string}
        end_base64: {type: string, contentEncoding: base64, description: in place of end if that is not UTF-8}
        prev: {type: boolean}
        all: {type: boolean, description: confirms an empty prefix or start of a range}
    Event:
      type: object
      properties:
        number: {$ref: '#/components/schemas/Number'}
        time: {type: string}
        node: {type: string}
        kind: {type: string}
        peer: {type: string}
        ballot: {type: string}
        slot: {$ref: '#/components/schemas/Number'}
        count: {type: integer}
        reason: {type: string}
    Fence:
      type: object
      properties:
        lock: {type: string}
        token: {$ref: '#/components/schemas/Number'}
    Got:
      type: object
      required: [key, create_revision, mod_revision, version, revision, applied_watermark, consistency, learner, session_token]
      properties:
        key: {type: string}
        key_base64: {type: string, contentEncoding: base64, description: in place of key if that is not UTF-8}
        value: {type: string}
        value_base64: {type: string, contentEncoding: base64}
        create_revision: {$ref: '#/components/schemas/Number'}
        mod_revision: {$ref: '#/components/schemas/Number'}
        version: {$ref: '#/components/schemas/Number'}
        lease: {$ref: '#/components/schemas/LeaseID'}
        revision: {$ref: '#/components/schemas/Number'}
        applied_watermark: {$ref: '#/components/schemas/Number'}
        consistency: {type: string}
        age_ms: {type: integer}
        not_caught_up: {type: boolean}
        learner: {type: string}
        session_token: {type: string}
    Health:
      type: object
      properties:
        node: {type: string}
        role: {type: string}
        cluster: {type: string}
        ancestors: {type: array, items: {type: string}, description: "at a learner or a client service: the clusters from which this one descends by restores and recoveries, newest first"}
        ancestors_pending: {type: boolean, description: whether the node does not know the ancestors yet}
        acceptors: {type: array, items: {type: string}}
        status: {type: string}
        why: {type: string}
        serving: {type: boolean, description: whether the process reaches a leader with a quorum}
        leader: {type: string, description: the leader that it reaches}
        version: {type: string}
        custom: {type: boolean, description: whether the node replicates a program's own state machine}
        start: {type: string}
        started: {type: string}
        uptime_seconds: {type: number}
        disk_starts: {$ref: '#/components/schemas/Number'}
        certificate_ends: {type: string, format: date-time}
        tls_require: {type: string, description: "this node's --tls-require"}
        tls_enforced: {type: string, description: "the cluster's requirement, which may be stricter"}
        access: {type: string, enum: [users, certificates, loopback, insecure], description: "what the node's settings rely on to keep other hosts out"}
        plain_gossip: {type: boolean, description: whether the node accepts gossip without a key}
        users: {type: string, enum: [enabled, disabled, pending, missing], description: "at a learner, and if missing also at a client service; while they are pending or missing, it serves only operators"}
        revision: {$ref: '#/components/schemas/Number'}
        needs_certificate: {type: boolean, description: whether keys are refused to callers without a certificate}
        limits: {$ref: '#/components/schemas/Limits'}
        cluster_version: {$ref: '#/components/schemas/ClusterVersion'}
        configuration: {$ref: '#/components/schemas/Configuration'}
        strangers: {type: array, items: {$ref: '#/components/schemas/Stranger'}, description: the processes of other clusters that it has met lately}
        archives: {type: array, items: {$ref: '#/components/schemas/Archive'}}
        refused_reads: {$ref: '#/components/schemas/RefusedReads'}
        crowded: {type: array, items: {$ref: '#/components/schemas/Share'}, description: "the shares that callers crowd, with the heaviest callers"}
        quotas: {type: array, items: {$ref: '#/components/schemas/QuotaAlert'}, description: "the label and percent of the fullest quotas, from 80 % on"}
        cut_from: {type: array, items: {type: string}, description: the nodes from which paxosctl local cut separates it}
        discovery: {type: string, description: why DNS or the health checks of services do not work here}
        listeners:
          type: array
          description: the ports that a client service was told to open for other APIs
          items:
            type: object
            properties:
              api: {type: string, enum: [etcd, consul, dns]}
              address: {type: string}
              error: {type: string, description: why the node goes on without it}
        state: {}
    Limits:
      type: object
      properties:
        key_bytes: {$ref: '#/components/schemas/Number'}
        value_bytes: {$ref: '#/components/schemas/Number'}
        state_bytes: {$ref: '#/components/schemas/Number'}
        used_bytes: {$ref: '#/components/schemas/Number'}
        disk_bytes: {$ref: '#/components/schemas/Number'}
        disk_used_bytes: {$ref: '#/components/schemas/Number'}
        own_state_bytes: {$ref: '#/components/schemas/Number'}
        own_disk_bytes: {$ref: '#/components/schemas/Number'}
    Stranger:
      type: object
      properties:
        name: {type: string}
        cluster: {type: string}
        gossip: {type: string}
        seed: {type: boolean}
    Share:
      type: object
      properties:
        name: {type: string}
        waiting: {type: integer}
        full: {type: boolean}
        heaviest: {type: array, items: {$ref: '#/components/schemas/HeavyCaller'}}
    HeavyCaller:
      type: object
      properties:
        name: {type: string}
        percent: {type: integer}
    QuotaAlert:
      type: object
      properties:
        label: {type: string}
        percent: {type: integer}
    RefusedReads:
      type: object
      properties:
        count: {type: integer}
        last: {type: string, format: date-time}
        caller: {type: string}
    Nodes:
      type: object
      properties:
        node: {type: string}
        members: {type: array, items: {$ref: '#/components/schemas/Node'}}
        lineage: {type: object, properties: {cluster: {type: string}, origin: {type: string}}}
    Node:
      type: object
      properties:
        id: {type: string}
        role: {type: string}
        rest: {type: string}
        gossip: {type: string}
        etcd: {type: string}
        state: {type: string}
        started: {$ref: '#/components/schemas/Number'}
        leads: {type: boolean}
        others: {type: array, items: {type: string}}
    Configuration:
      type: object
      properties:
        number: {$ref: '#/components/schemas/Number'}
        at: {$ref: '#/components/schemas/Number'}
        time: {$ref: '#/components/schemas/Number'}
        since: {$ref: '#/components/schemas/Number'}
        disks: {type: array, items: {$ref: '#/components/schemas/PaxosStoreOf'}}
        read: {type: integer}
        write: {type: integer}
        learners: {type: array, items: {type: string}}
        before: {type: object, description: "the configuration before, until this one is complete"}
        instead: {type: array, items: {type: string}, description: "the clusters from which this one was recovered"}
    Membership:
      type: object
      properties:
        cluster: {type: string}
        configuration: {$ref: '#/components/schemas/Configuration'}
        holders: {type: array, items: {type: string}}
        disks:
          type: array
          items: {type: object, properties: {acceptor: {type: string}, store: {type: string}, standing: {type: string}, why: {type: string}, at: {$ref: '#/components/schemas/Number'}, life: {type: object}}}
        running_learners: {type: array, items: {type: string}}
        warning: {type: string}
    MemberChange:
      type: object
      required: [acceptors, learners]
      properties:
        base: {$ref: '#/components/schemas/Number'}
        acceptors: {type: array, items: {type: string}}
        learners: {type: array, items: {type: string}}
        renew: {type: array, items: {type: string}}
        read: {type: integer}
        write: {type: integer}
        at_once: {type: boolean}
    RecoveryStep:
      type: object
      required: [step]
      properties:
        step: {enum: [leave, join]}
        cluster: {type: string}
        store: {type: string}
    IncrementOp:
      type: object
      properties:
        key: {type: string}
        key_base64: {type: string, contentEncoding: base64, description: in place of key if that is not UTF-8}
        by: {$ref: '#/components/schemas/Number'}
    Installed:
      type: object
      properties:
        learner: {type: string}
        cluster: {type: string}
        slot: {$ref: '#/components/schemas/Number'}
        digest: {type: string}
    KV:
      type: object
      properties:
        key: {type: string}
        key_base64: {type: string, contentEncoding: base64, description: in place of key if that is not UTF-8}
        value: {type: string}
        value_base64: {type: string, contentEncoding: base64}
        create_revision: {$ref: '#/components/schemas/Number'}
        mod_revision: {$ref: '#/components/schemas/Number'}
        version: {$ref: '#/components/schemas/Number'}
        lease: {$ref: '#/components/schemas/LeaseID'}
    KeyEvent:
      type: object
      properties:
        type: {type: string}
        key: {type: string}
        key_base64: {type: string, contentEncoding: base64, description: in place of key if that is not UTF-8}
        value: {type: string}
        value_base64: {type: string, contentEncoding: base64}
        create_revision: {$ref: '#/components/schemas/Number'}
        mod_revision: {$ref: '#/components/schemas/Number'}
        version: {$ref: '#/components/schemas/Number'}
        lease: {$ref: '#/components/schemas/LeaseID'}
        prev: {$ref: '#/components/schemas/KV'}
    Keys:
      type: object
      required: [keys, count, more, revision, applied_watermark, consistency, learner, session_token]
      properties:
        keys: {type: array, items: {$ref: '#/components/schemas/KV'}}
        count: {$ref: '#/components/schemas/Number'}
        more: {type: boolean}
        page: {type: string}
        revision: {$ref: '#/components/schemas/Number'}
        applied_watermark: {$ref: '#/components/schemas/Number'}
        consistency: {type: string}
        age_ms: {type: integer}
        not_caught_up: {type: boolean}
        learner: {type: string}
        session_token: {type: string}
    Leader:
      type: object
      properties:
        node: {type: string}
        leading: {type: boolean}
        leader: {type: string}
        address: {type: string}
        ballot: {$ref: '#/components/schemas/PaxosBallot'}
        phase: {type: string}
        chosen_watermark: {$ref: '#/components/schemas/Number'}
        acceptors_answering: {type: integer}
        acceptors_needed: {type: integer}
        acceptors: {type: array, items: {$ref: '#/components/schemas/Seen'}}
    Lease:
      type: object
      properties:
        lease: {$ref: '#/components/schemas/LeaseID'}
        ttl_ms: {type: integer}
        remaining_ms: {type: integer}
        keys: {type: array, items: {type: string}}
        keys_base64: {type: array, items: {type: string, contentEncoding: base64}, description: those that are not UTF-8}
        keys_hidden: {type: boolean, description: "it has keys, and the caller may not read all of them"}
    Leased:
      type: object
      properties:
        lease: {$ref: '#/components/schemas/LeaseID'}
        ttl_ms: {type: integer}
        remaining_ms: {type: integer}
        keys: {type: array, items: {type: string}}
        keys_base64: {type: array, items: {type: string, contentEncoding: base64}, description: those that are not UTF-8}
        revision: {$ref: '#/components/schemas/Number'}
        slot: {$ref: '#/components/schemas/Number'}
        position: {type: integer}
        session: {type: string}
        sequence: {$ref: '#/components/schemas/Number'}
        idempotency_key: {type: string}
        outcome: {type: string}
        client: {type: string}
        session_token: {type: string}
    Registration:
      type: object
      required: [name, lease]
      properties:
        name: {type: string}
        id: {type: string}
        address: {type: string}
        port: {type: integer}
        tags: {type: array, items: {type: string}}
        meta: {type: object, additionalProperties: {type: string}}
        lease: {$ref: '#/components/schemas/LeaseID'}
        health: {$ref: '#/components/schemas/HealthCheck'}
    Instance:
      type: object
      properties:
        name: {type: string}
        id: {type: string}
        address: {type: string}
        port: {type: integer}
        tags: {type: array, items: {type: string}}
        meta: {type: object, additionalProperties: {type: string}}
        lease: {$ref: '#/components/schemas/LeaseID'}
        node: {type: string}
        status: {type: string, enum: [passing, warning, critical]}
        maintenance: {type: string}
        checks: {type: array, items: {$ref: '#/components/schemas/HealthCheck'}}
    HealthCheck:
      type: object
      properties:
        id: {type: string}
        status: {type: string, enum: [passing, warning, critical]}
        output: {type: string}
    Services:
      type: object
      properties:
        revision: {$ref: '#/components/schemas/Number'}
        instances: {type: array, items: {$ref: '#/components/schemas/Instance'}}
        warning: {type: string, description: why this client service cannot run health checks}
    Leases:
      type: object
      properties:
        leases: {type: array, items: {$ref: '#/components/schemas/LeaseID'}}
        log_time_ms: {$ref: '#/components/schemas/Number'}
        revision: {$ref: '#/components/schemas/Number'}
        applied_watermark: {$ref: '#/components/schemas/Number'}
        consistency: {type: string}
        age_ms: {type: integer}
        not_caught_up: {type: boolean}
        learner: {type: string}
        session_token: {type: string}
    OpAnswer:
      type: object
      properties:
        keys: {type: array, items: {$ref: '#/components/schemas/KV'}}
        prev: {type: array, items: {$ref: '#/components/schemas/KV'}}
        count: {$ref: '#/components/schemas/Number'}
        more: {type: boolean}
        deleted: {$ref: '#/components/schemas/Number'}
        key: {$ref: '#/components/schemas/KV'}
        txn: {$ref: '#/components/schemas/TxnAnswer'}
    Operation:
      type: object
      properties:
        put: {$ref: '#/components/schemas/PutOp'}
        delete: {$ref: '#/components/schemas/DeleteOp'}
        range: {$ref: '#/components/schemas/RangeOp'}
        increment: {$ref: '#/components/schemas/IncrementOp'}
        append: {$ref: '#/components/schemas/AppendOp'}
        txn: {$ref: '#/components/schemas/Txn'}
    Order:
      type: object
      description: exactly one of value, put, delete, increment and restore; key is the idempotency key
      properties:
        value: {type: string}
        put: {$ref: '#/components/schemas/PutOp'}
        delete: {$ref: '#/components/schemas/DeleteOp'}
        increment: {$ref: '#/components/schemas/IncrementOp'}
        restore: {$ref: '#/components/schemas/Restore'}
        key: {type: string, maxLength: 256}
    Restore:
      type: object
      description: a conditional put of paxosctl restore
      properties:
        key_base64: {type: string, contentEncoding: base64}
        value_base64: {type: string, contentEncoding: base64}
        lease: {type: string}
        mod_revision: {$ref: '#/components/schemas/Number'}
        ttl_ms: {$ref: '#/components/schemas/Number'}
        seen_at: {$ref: '#/components/schemas/Number'}
        annotation:
          type: object
          description: Consul's flags
          properties:
            value_base64: {type: string, contentEncoding: base64}
            lease: {type: string}
            mod_revision: {$ref: '#/components/schemas/Number'}
    Quota:
      type: object
      required: [bytes]
      properties:
        bytes: {$ref: '#/components/schemas/Number'}
        keys: {$ref: '#/components/schemas/Number'}
        label: {type: string, maxLength: 63}
    Usage:
      type: object
      properties:
        keys: {$ref: '#/components/schemas/Number'}
        bytes: {$ref: '#/components/schemas/Number'}
        history_bytes: {$ref: '#/components/schemas/Number'}
    Quotas:
      type: object
      properties:
        quotas:
          type: array
          items:
            type: object
            properties:
              prefix: {type: string}
              label: {type: string}
              bytes: {$ref: '#/components/schemas/Number'}
              keys: {$ref: '#/components/schemas/Number'}
              used: {$ref: '#/components/schemas/Usage'}
        room:
          type: object
          description: how many more bytes the whole store can take
          properties:
            memory_bytes: {$ref: '#/components/schemas/Number'}
            disk_bytes: {$ref: '#/components/schemas/Number'}
            values: {enum: [auto, disk, memory]}
    UsageReport:
      type: object
      properties:
        total: {$ref: '#/components/schemas/Usage'}
        names: {type: integer}
        largest:
          type: array
          items:
            type: object
            properties:
              key: {type: string}
              key_base64: {type: string, contentEncoding: base64}
              keys: {$ref: '#/components/schemas/Number'}
              bytes: {$ref: '#/components/schemas/Number'}
              history_bytes: {$ref: '#/components/schemas/Number'}
    SlowRequests:
      type: object
      properties:
        requests:
          type: array
          items:
            type: object
            properties:
              time: {type: string, format: date-time}
              api: {type: string, enum: [rest, stream, etcd, consul]}
              cause: {type: string, enum: [turn, quorum, learner, sending, node]}
              keys: {type: array, items: {type: string}}
              node: {type: string}
              caller: {type: string}
              address: {type: string}
              verb: {type: string}
              request_id: {type: string}
              traceparent: {type: string}
              key_count: {type: integer}
              received_bytes: {type: integer}
              sent_bytes: {type: integer}
              took_ms: {type: integer}
              turn_ms: {type: integer}
              quorum_ms: {type: integer}
              learner_ms: {type: integer}
              sending_ms: {type: integer}
              omitted: {type: integer}
    RaiseRevision:
      type: object
      required: [above, prefixes_base64]
      properties:
        above: {$ref: '#/components/schemas/Number'}
        prefixes_base64: {type: array, items: {type: string, contentEncoding: base64}}
    PastRevision:
      type: object
      properties:
        past: {$ref: '#/components/schemas/Number'}
        revision: {$ref: '#/components/schemas/Number'}
        applied_watermark: {$ref: '#/components/schemas/Number'}
        consistency: {type: string}
        age_ms: {type: integer}
        not_caught_up: {type: boolean}
        learner: {type: string}
        session_token: {type: string}
    LastChanges:
      type: object
      properties:
        changes:
          type: array
          items:
            type: object
            properties:
              revision: {$ref: '#/components/schemas/Number'}
              type: {type: string, enum: [put, delete]}
              key: {type: string}
              key_base64: {type: string, contentEncoding: base64}
              keys: {type: integer}
              user: {type: string}
              expired: {type: boolean}
        more: {type: boolean}
        compacted: {$ref: '#/components/schemas/Number'}
    Orders:
      type: object
      required: [commands]
      properties:
        commands: {type: array, minItems: 1, items: {$ref: '#/components/schemas/Order'}}
    Answer:
      type: object
      description: one of the first three
      properties:
        sent: {$ref: '#/components/schemas/Sent'}
        written: {$ref: '#/components/schemas/Written'}
        problem: {$ref: '#/components/schemas/Problem'}
        hint: {type: string}
    Answers:
      type: object
      required: [answers]
      properties:
        answers: {type: array, items: {$ref: '#/components/schemas/Answer'}}
    Outcome:
      type: object
      properties:
        status: {type: string}
        slot: {$ref: '#/components/schemas/Number'}
        position: {type: integer}
        session: {type: string}
        sequence: {$ref: '#/components/schemas/Number'}
        applied_watermark: {$ref: '#/components/schemas/Number'}
        learner: {type: string}
        revision: {$ref: '#/components/schemas/Number'}
        result: {type: object, additionalProperties: true, description: "the fields of a Written, Leased, Placed or Problem"}
    Page:
      type: object
      required: [values, more, next, applied_watermark, count, consistency, learner]
      properties:
        values: {type: array, items: {$ref: '#/components/schemas/Value'}}
        more: {type: boolean}
        next: {$ref: '#/components/schemas/Cursor'}
        applied_watermark: {$ref: '#/components/schemas/Number'}
        count: {$ref: '#/components/schemas/Number'}
        consistency: {type: string}
        not_caught_up: {type: boolean}
        learner: {type: string}
    ShortMessage:
      type: object
      required: [ballot]
      properties:
        ballot: {type: [integer, string]}
        proposer: {type: string, default: you}
        slot: {type: [integer, string], description: "default: the first slot that no node has proposed"}
        value: {type: string, description: "for /accept and /learn"}
        acceptor: {type: string, description: "for /learn"}
    ShortAnswer:
      type: object
      properties:
        message: {type: string, enum: [promise, accepted, counted]}
        from: {type: string}
        ballot: {type: string}
        slot: {$ref: '#/components/schemas/Number'}
        entries:
          type: array
          items:
            type: object
            properties:
              slot: {$ref: '#/components/schemas/Number'}
              ballot: {type: string}
              value: {type: [string, "null"]}
        more: {type: boolean}
        chosen: {type: boolean}
    PaxosAccept:
      type: object
      properties:
        ballot: {$ref: '#/components/schemas/PaxosBallot'}
        chosen: {$ref: '#/components/schemas/Number'}
        proposals: {type: array, items: {$ref: '#/components/schemas/PaxosProposal'}}
    PaxosAccepted:
      type: object
      properties:
        ballot: {$ref: '#/components/schemas/PaxosBallot'}
        store: {type: string}
        slots: {type: array, items: {$ref: '#/components/schemas/Number'}}
    PaxosBallot:
      type: object
      properties:
        config: {$ref: '#/components/schemas/Number'}
        number: {$ref: '#/components/schemas/Number'}
        proposer: {type: string}
        start: {type: string}
    PaxosCatchUp:
      type: object
      properties:
        first: {$ref: '#/components/schemas/Number'}
        digests: {type: boolean}
    PaxosChosen:
      type: object
      properties:
        first: {$ref: '#/components/schemas/Number'}
        watermark: {$ref: '#/components/schemas/Number'}
        floor: {$ref: '#/components/schemas/Number'}
        entries: {type: array, items: {$ref: '#/components/schemas/PaxosEntry'}}
    PaxosCommand:
      type: object
      properties:
        session: {type: string}
        sequence: {$ref: '#/components/schemas/Number'}
        confirmed: {$ref: '#/components/schemas/Number'}
        admitted: {$ref: '#/components/schemas/Number'}
        client: {type: string}
        key: {type: string}
        body: {type: string, contentEncoding: base64}
    PaxosCommandName:
      type: object
      properties:
        session: {type: string}
        sequence: {$ref: '#/components/schemas/Number'}
    PaxosSeeds:
      type: object
      properties:
        number: {$ref: '#/components/schemas/Number'}
        acceptors: {type: array, items: {type: string}}
        learners: {type: array, items: {type: string}}
    PaxosBegin:
      type: object
      properties:
        new_cluster: {type: string}
        new_config: {$ref: '#/components/schemas/PaxosSeeds'}
        first: {$ref: '#/components/schemas/Number'}
        time: {$ref: '#/components/schemas/Number'}
    PaxosEnroll:
      type: object
      properties:
        new_cluster: {type: string}
        stores: {type: array, items: {$ref: '#/components/schemas/PaxosStoreOf'}}
    PaxosEntry:
      type: object
      properties:
        slot: {$ref: '#/components/schemas/Number'}
        ballot: {$ref: '#/components/schemas/PaxosBallot'}
        value: {$ref: '#/components/schemas/PaxosValue'}
    PaxosFinish:
      type: object
      properties:
        first: {$ref: '#/components/schemas/Number'}
        next: {$ref: '#/components/schemas/Number'}
    PaxosForm:
      type: object
      properties:
        new_cluster: {type: string}
        new_config: {$ref: '#/components/schemas/PaxosSeeds'}
    PaxosFormed:
      type: object
      properties:
        standing: {type: string}
        current: {type: string}
        store: {type: string}
    PaxosHandover:
      type: object
      properties:
        ballot: {$ref: '#/components/schemas/PaxosBallot'}
    PaxosHeard:
      type: object
      properties:
        ballot: {$ref: '#/components/schemas/PaxosBallot'}
        store: {type: string}
        count: {$ref: '#/components/schemas/Number'}
        full: {type: boolean}
    PaxosHeartbeat:
      type: object
      properties:
        ballot: {$ref: '#/components/schemas/PaxosBallot'}
        count: {$ref: '#/components/schemas/Number'}
        chosen: {$ref: '#/components/schemas/Number'}
    PaxosHighest:
      type: object
      properties:
        question: {$ref: '#/components/schemas/Number'}
    PaxosHighestIs:
      type: object
      properties:
        bound: {$ref: '#/components/schemas/Number'}
        question: {$ref: '#/components/schemas/Number'}
        store: {type: string}
        slot: {$ref: '#/components/schemas/Number'}
    PaxosInit:
      type: object
    PaxosInitialised:
      type: object
      properties:
        progress: {type: string}
        current: {type: string}
        waiting: {type: array, items: {type: string}}
        why: {type: string}
    PaxosKept:
      type: object
      properties:
        store: {type: string}
        last: {$ref: '#/components/schemas/Number'}
        previous: {$ref: '#/components/schemas/Number'}
    PaxosLearn:
      type: object
      properties:
        store: {type: string}
        votes: {type: array, items: {$ref: '#/components/schemas/PaxosVote'}}
    PaxosNack:
      type: object
      properties:
        ballot: {$ref: '#/components/schemas/PaxosBallot'}
        slot: {$ref: '#/components/schemas/Number'}
        reason: {type: string}
        promise: {$ref: '#/components/schemas/PaxosBallot'}
        floor: {$ref: '#/components/schemas/Number'}
    PaxosNotify:
      type: object
      properties:
        applied: {$ref: '#/components/schemas/Number'}
        outcomes: {type: array, items: {$ref: '#/components/schemas/PaxosOutcome'}}
    PaxosOutcome:
      type: object
      properties:
        session: {type: string}
        sequence: {$ref: '#/components/schemas/Number'}
        verdict: {type: string}
        slot: {$ref: '#/components/schemas/Number'}
        position: {type: integer}
        result: {type: string, contentEncoding: base64}
    PaxosPlaced:
      type: object
      properties:
        session: {type: string}
        sequence: {$ref: '#/components/schemas/Number'}
        slot: {$ref: '#/components/schemas/Number'}
        position: {type: integer}
    PaxosPrepare:
      type: object
      properties:
        ballot: {$ref: '#/components/schemas/PaxosBallot'}
        first: {$ref: '#/components/schemas/Number'}
    PaxosPromise:
      type: object
      properties:
        ballot: {$ref: '#/components/schemas/PaxosBallot'}
        store: {type: string}
        first: {$ref: '#/components/schemas/Number'}
        next: {$ref: '#/components/schemas/Number'}
        more: {type: boolean}
        floor: {$ref: '#/components/schemas/Number'}
        chosen: {$ref: '#/components/schemas/Number'}
        time: {$ref: '#/components/schemas/Number'}
        entries: {type: array, items: {$ref: '#/components/schemas/PaxosEntry'}}
    PaxosProposal:
      type: object
      properties:
        slot: {$ref: '#/components/schemas/Number'}
        value: {$ref: '#/components/schemas/PaxosValue'}
    PaxosPropose:
      type: object
      properties:
        attempt: {$ref: '#/components/schemas/Number'}
        commands: {type: array, items: {$ref: '#/components/schemas/PaxosCommand'}}
        forward: {type: boolean}
    PaxosLocate:
      type: object
    PaxosRoute:
      type: object
      properties:
        leader: {type: string}
        hops: {type: integer}
        chosen: {$ref: '#/components/schemas/Number'}
        full: {type: boolean}
        spare: {$ref: '#/components/schemas/Number'}
        answering: {type: integer}
        needed: {type: integer}
    PaxosProposed:
      type: object
      properties:
        placed: {type: array, items: {$ref: '#/components/schemas/PaxosPlaced'}}
    PaxosRefused:
      type: object
      properties:
        attempt: {$ref: '#/components/schemas/Number'}
        commands: {type: array, items: {$ref: '#/components/schemas/PaxosCommandName'}}
        reason: {type: string}
        uncertain: {type: boolean}
        leader: {type: string}
        answering: {type: integer}
        needed: {type: integer}
    PaxosSnapshotAsk:
      type: object
      properties:
        slot: {$ref: '#/components/schemas/Number'}
        offset: {$ref: '#/components/schemas/Number'}
    PaxosSnapshotPart:
      type: object
      properties:
        slot: {$ref: '#/components/schemas/Number'}
        size: {$ref: '#/components/schemas/Number'}
        digest: {type: string}
        offset: {$ref: '#/components/schemas/Number'}
        bytes: {type: string, contentEncoding: base64}
    PaxosStateIs:
      type: object
      properties:
        slot: {$ref: '#/components/schemas/Number'}
        digest: {type: string}
        short: {type: boolean}
    PaxosStoreOf:
      type: object
      properties:
        acceptor: {type: string}
        store: {type: string}
    PaxosSurvey:
      type: object
      properties:
        question: {$ref: '#/components/schemas/Number'}
    PaxosSurveyed:
      type: object
      properties:
        configuration: {$ref: '#/components/schemas/Configuration'}
        question: {$ref: '#/components/schemas/Number'}
        standing: {type: string}
        why: {type: string}
        store: {type: string}
        stores: {type: array, items: {$ref: '#/components/schemas/PaxosStoreOf'}}
        promise: {$ref: '#/components/schemas/PaxosBallot'}
        led: {$ref: '#/components/schemas/PaxosBallot'}
        silent: {type: integer}
        chosen: {$ref: '#/components/schemas/Number'}
        floor: {$ref: '#/components/schemas/Number'}
    PaxosValue:
      type: object
      properties:
        began: {$ref: '#/components/schemas/Number'}
        author: {$ref: '#/components/schemas/Number'}
        checksums: {type: boolean}
        time: {$ref: '#/components/schemas/Number'}
        commands: {type: array, items: {$ref: '#/components/schemas/PaxosCommand'}}
    PaxosVote:
      type: object
      properties:
        slot: {$ref: '#/components/schemas/Number'}
        ballot: {$ref: '#/components/schemas/PaxosBallot'}
        digest: {type: string}
        value: {$ref: '#/components/schemas/PaxosValue'}
    PaxosVoted:
      type: object
      properties:
        store: {type: string}
        first: {$ref: '#/components/schemas/Number'}
        next: {$ref: '#/components/schemas/Number'}
        more: {type: boolean}
        floor: {$ref: '#/components/schemas/Number'}
        votes: {type: array, items: {$ref: '#/components/schemas/PaxosVote'}}
    Place:
      type: object
      properties:
        name: {type: string}
        key: {type: string}
        held: {type: boolean}
        token: {$ref: '#/components/schemas/Number'}
        lease: {$ref: '#/components/schemas/LeaseID'}
        value: {type: string}
        ahead: {type: integer}
    Placed:
      type: object
      properties:
        name: {type: string}
        key: {type: string}
        held: {type: boolean}
        token: {$ref: '#/components/schemas/Number'}
        lease: {$ref: '#/components/schemas/LeaseID'}
        value: {type: string}
        ahead: {type: integer}
        revision: {$ref: '#/components/schemas/Number'}
        slot: {$ref: '#/components/schemas/Number'}
        position: {type: integer}
        session: {type: string}
        sequence: {$ref: '#/components/schemas/Number'}
        idempotency_key: {type: string}
        outcome: {type: string}
        client: {type: string}
        session_token: {type: string}
    Problem:
      type: object
      required: [type, title, status, detail]
      properties:
        type: {type: string}
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        hint: {type: string}
        leader: {type: string}
        address: {type: string}
        acceptors_answering: {type: integer}
        acceptors_needed: {type: integer}
        session: {type: string}
        sequence: {$ref: '#/components/schemas/Number'}
        key: {type: string}
        outcome: {type: string}
        current: {$ref: '#/components/schemas/KV'}
    Progress:
      type: object
      properties:
        revision: {$ref: '#/components/schemas/Number'}
        learner: {type: string}
    PutOp:
      type: object
      properties:
        key: {type: string}
        key_base64: {type: string, contentEncoding: base64, description: in place of key if that is not UTF-8}
        value: {type: string}
        value_base64: {type: string, contentEncoding: base64}
        lease: {$ref: '#/components/schemas/LeaseID'}
        keep_value: {type: boolean}
        keep_lease: {type: boolean}
        prev: {type: boolean}
    Queue:
      type: object
      properties:
        name: {type: string}
        holder: {$ref: '#/components/schemas/Place'}
        queue: {type: array, items: {$ref: '#/components/schemas/Place'}}
        revision: {$ref: '#/components/schemas/Number'}
        applied_watermark: {$ref: '#/components/schemas/Number'}
        consistency: {type: string}
        age_ms: {type: integer}
        not_caught_up: {type: boolean}
        learner: {type: string}
        session_token: {type: string}
    RangeOp:
      type: object
      properties:
        key: {type: string}
        key_base64: {type: string, contentEncoding: base64, description: in place of key if that is not UTF-8}
        prefix: {type: boolean}
        end: {type: string}
        end_base64: {type: string, contentEncoding: base64, description: in place of end if that is not UTF-8}
        limit: {type: integer}
        revision: {$ref: '#/components/schemas/Number'}
        keys_only: {type: boolean}
        count_only: {type: boolean}
    Response:
      type: object
      properties:
        learner: {type: string}
        session: {type: string}
        sequence: {$ref: '#/components/schemas/Number'}
        status: {type: string}
        slot: {$ref: '#/components/schemas/Number'}
        position: {type: integer}
    Responses:
      type: object
      properties:
        responses: {type: array, items: {$ref: '#/components/schemas/Response'}}
    Resync:
      type: object
      properties:
        revision: {$ref: '#/components/schemas/Number'}
        compacted: {$ref: '#/components/schemas/Number'}
        hint: {type: string}
    Seen:
      type: object
      description: An acceptor as a proposer sees it; `answering` says that it answers and may vote.
      properties:
        node: {type: string}
        answering: {type: boolean}
        heard: {type: boolean}
        silent_ms: {$ref: '#/components/schemas/Number'}
        standing: {type: string}
        why: {type: string}
        promise: {$ref: '#/components/schemas/PaxosBallot'}
        stranger: {type: boolean}
        cloned: {type: string}
        disk_full: {type: boolean}
    Sent:
      type: object
      required: [status]
      properties:
        slot: {$ref: '#/components/schemas/Number'}
        position: {type: integer}
        session: {type: string}
        sequence: {$ref: '#/components/schemas/Number'}
        key: {type: string}
        status: {type: string}
        outcome: {type: string}
        client: {type: string}
        revision: {$ref: '#/components/schemas/Number'}
        session_token: {type: string}
    Txn:
      type: object
      properties:
        fences: {type: array, items: {$ref: '#/components/schemas/Fence'}}
        if: {type: array, items: {$ref: '#/components/schemas/Condition'}}
        then: {type: array, items: {$ref: '#/components/schemas/Operation'}}
        else: {type: array, items: {$ref: '#/components/schemas/Operation'}}
    TxnAnswer:
      type: object
      properties:
        succeeded: {type: boolean}
        responses: {type: array, items: {$ref: '#/components/schemas/OpAnswer'}}
    Value:
      type: object
      properties:
        slot: {$ref: '#/components/schemas/Number'}
        position: {type: integer}
        value: {type: string}
    Written:
      type: object
      required: [revision, succeeded]
      properties:
        revision: {$ref: '#/components/schemas/Number'}
        succeeded: {type: boolean}
        key: {$ref: '#/components/schemas/KV'}
        count: {$ref: '#/components/schemas/Number'}
        prev: {type: array, items: {$ref: '#/components/schemas/KV'}}
        deleted: {$ref: '#/components/schemas/Number'}
        responses: {type: array, items: {$ref: '#/components/schemas/OpAnswer'}}
        slot: {$ref: '#/components/schemas/Number'}
        position: {type: integer}
        session: {type: string}
        sequence: {$ref: '#/components/schemas/Number'}
        idempotency_key: {type: string}
        outcome: {type: string}
        client: {type: string}
        session_token: {type: string}

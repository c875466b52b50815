# shellcheck shell=bash
# shellcheck disable=SC2016 # nothing here is to be expanded
# The scripts' sentences in English. %s are filled in; a literal % is %%.

sentence curl.missing 'curl is needed and was not found'
sentence paxosctl.missing 'paxosctl is needed: put one of this release in the PATH, or install Go, which builds it from this checkout'
sentence language.none 'the language "%s" is not supported; use en or pt'

sentence target.help '
Which Kubernetes cluster:
  --kind                a local kind cluster
  --minikube            your minikube
  --cluster NAME        the kind cluster NAME; with --minikube, the profile NAME
  --context NAME        any cluster, by its kubectl context
Without these: $PAXOS_CONTEXT, else the kind cluster paxos, else your minikube, else
a new kind cluster, which the deploy script creates. A remote cluster must be named.'
sentence target.cluster 'Using the %s cluster "%s".'
sentence target.context 'Using the context "%s".'
sentence target.remote 'the context "%s" leads to another computer; to use it, pass --context %s'
sentence target.several 'minikube has several profiles (%s): name one with --context'
sentence target.stopped 'The %s cluster "%s" is stopped. To start it: %s'
sentence target.nocontext 'the cluster exists, but the kubeconfig has no context "%s". To add it: %s'
sentence target.empty '%s is empty, so it is unclear which cluster is meant: give it a value, or unset it'
sentence target.addresses 'PAXOS_CLIENT_ADDRESSES is not read: unset it, and set PAXOS_ENDPOINTS=host:port,host:port'
sentence target.unused '%s may name another cluster than the default, but does not select it: correct or unset it (see --help)'
sentence local.none 'No local cluster answers either.'
sentence kube.used 'Kubernetes: context %s, namespace %s'
sentence kube.nonodes 'the namespace %s in the context %s has no nodes: scripts/deploy-paxos-k8s.sh%s makes them'
sentence forward.failed 'kubectl port-forward to %s in the context %s does not start; is its pod running?'
sentence operator.none 'this cluster asks for a certificate, and the Secret paxos-tls-operator cannot be read'
sentence nodes.unknown 'there is no %s "%s"; there are: %s'

sentence usage.option 'unknown option "%s"; a value that begins with a hyphen needs -- before it (see --help)'
sentence usage.argument '%s needs %s (see --help)'
sentence usage.verb 'unknown choice "%s" (see --help)'
sentence usage.number '%s: "%s" is not a whole number (see --help)'
sentence usage.seconds '%s: "%s" is not a number of seconds (see --help)'
sentence usage.extra 'unexpected argument "%s"; a value with spaces needs quotes (see --help)'
sentence usage.stray 'unexpected argument "%s" (see --help)'
sentence usage.both 'give the value as an argument or with --stdin, not both'
sentence usage.consistency '"%s" is not a consistency level: use linearizable, session, bounded or stale'
sentence a.value 'a value'
sentence a.key 'a key'
sentence a.pair 'a key and a value'
sentence an.argument 'an argument'

sentence random.none 'there is no source of random numbers for a key; give one with --key'

sentence send.applied 'Applied at slot %s, position %s. (key %s)'
sentence send.chosen 'Chosen at slot %s, position %s. (key %s)'
sentence send.refused 'Refused: %s'
sentence send.notapplied 'Not applied: %s'
sentence send.again 'This attempt was not applied (%s), but the outcome of an earlier one is still unknown. (key %s)'
sentence send.unknown 'UNKNOWN: it may be applied later, or never: %s'
sentence send.unknown.how 'To settle it:
  resend        repeat the command with --key %s
  ask           %s outcome %s
  rule it out   %s burn %s'
sentence send.what 'r resend with the same key · o ask its outcome · b rule it out · Enter leave it: '
sentence send.follow 'Send it to %s instead? [y/N] '
sentence send.empty 'Send the empty value? [y/N] '
sentence send.pasted '%s lines were pasted. Send them as one value? [y/N] '
sentence send.dropped 'Nothing was sent.'

sentence outcome.applied '%s: applied at slot %s, position %s.'
sentence outcome.burnt '%s: ruled out; nothing will ever be applied under this key.'
sentence outcome.not-seen '%s: not seen so far. It may still be applied: a copy may be on its way.'
sentence outcome.other '%s: %s.'

sentence read.stale 'No quorum has confirmed this read, so it is stale: it may lack the newest values.'
sentence read.more 'Enter for more, q to stop: '
sentence failed.1 'Error:'
sentence failed.2 'Invalid request:'
sentence failed.3 'Not found:'
sentence failed.4 'Conflict:'
sentence failed.5 'Unavailable:'
sentence failed.6 'UNKNOWN: it may take effect later, or never:'
sentence failed.7 'Not allowed:'

sentence store.absent 'There was no such key: nothing was deleted.'

sentence leader.yes '%s leads at %s.'
sentence leader.none 'No leader was found.'
sentence system.sum '%s of %s nodes answer.'
sentence yes.letters 'yY'

sentence menu '
Paxos · client: %s
  1  select client
  2  send a value
  3  read values
  4  view responses
  5  client status
  6  leader status
  7  send directly to a proposer
  8  whole system status
  9  put a key            10  get a key
 11  delete a key         12  list keys
 13  list members
  q  quit'
sentence menu.choose 'Choose: '
sentence menu.bad '"%s" is not a choice: enter 1 to 13, or q.'
sentence menu.value 'Value: '
sentence menu.client 'Client (number or name, Enter for any): '
sentence menu.proposer 'Proposer (number or name, Enter for the leader): '
sentence menu.key 'Key: '
sentence menu.prefix 'Keys that begin with (Enter for all): '
sentence menu.consistency 'How fresh? l linearizable · s session · b bounded by 1s · t stale · Enter for %s: '
sentence menu.selected 'Selected client: %s.'
sentence menu.any 'any'
sentence menu.bye 'Bye.'

sentence client.help 'Usage: %s [OPTION…] [CHOICE [ARGUMENT]]

Without a choice, an interactive menu. A choice is its number or its name:
  1 clients             list the clients
  2 send VALUE          send a value through a client
  3 read                read the values in log order
  4 responses           what learners reported to the client
  5 status              the client'\''s status
  6 leader              who leads
  7 propose VALUE       send directly to a proposer
  8 system              the status of all nodes
  9 put KEY VALUE       set a key of the store to a value
 10 get KEY             read a key
 11 delete KEY          delete a key
 12 list [PREFIX]       list the keys with a prefix, or all keys
 13 members             who votes and who learns; paxosctl member changes them
    outcome KEY         what became of a value that was sent under this key
    burn KEY            make sure that it is never applied, unless it was

Options:
  --client NAME         which client to use (default: any that answers)
  --proposer NAME       which proposer (default: the one that leads)
  --key KEY             idempotency key of a send, put or delete; by default a random one.
                        Reusing a key never applies a value twice.
  --stdin               take the value from standard input, as it is
  --timeout SECONDS     how long to wait for an outcome (default: paxosctl'\''s)
  --slot N              read: wait for slot N and show it
  --from N              read: begin at slot N
  --limit N             read, responses, list: show at most N
  --consistency HOW     get, list: linearizable (default), session, bounded, stale
  --max-age DURATION    with bounded: the maximum age (default: 1s)
  --session-token TEXT  with session: an earlier token; the menu keeps that of its last write
  --kube                nodes on Kubernetes, whatever addresses are set
  --lang en|pt          language (default: from the locale, else en)
  --                    end of options; what follows may begin with a hyphen

Which cluster: $PAXOS_ENDPOINTS ("host:port,http://…") or
the local cluster in $PAXOS_DATA; else Kubernetes, if $PAXOS_CONTEXT is set; else a
running cluster in ./paxos-data; else the Kubernetes cluster (see below), if it has
nodes; else the usual ports of this computer.

paxosctl gives the answers, in English. Its variables for TLS and users apply.

Exit codes: 0 ok · 1 error · 2 usage · 3 not found · 4 conflict (the key is burnt,
or was used for another value) · 5 not applied, or unavailable · 6 outcome
unknown · 7 not allowed · 130 interrupted'

sentence monitor.help 'Usage: %s [OPTION…]

Shows the protocol events of the nodes (/view-logs) as they happen, each once.

  --proposers --acceptors --learners --clients
                        only these roles; several may be given (default: all)
  --interval SECONDS    with --kubectl-logs: how often to look for new pods (default: 1)
  --no-follow           show past events and exit
  --last N              begin with at most N past events of each node
                        (default: 100; 0 for none)
  --verbose             every kind of event, and the nodes'\'' states. Without it:
                        %s
  --kubectl-logs        also the pods'\'' own logs, each line marked; Kubernetes only
  --kube                nodes on Kubernetes, whatever addresses are set
  --lang en|pt          language (default: from the locale, else en)

The cluster is chosen as in paxos-client.sh. paxosctl logs prints the events, in English.

An event about one slot ends with its value, if you may read it and an acceptor
still has it. Under load, only the newest slots are looked up.

Times are UTC, by each node'\''s own clock. Ctrl-C exits.

Exit codes: 0 ok · 1 error · 2 usage · 5 no node answered · 130 interrupted'
sentence monitor.following 'Following the nodes; Ctrl-C exits.'

# shellcheck shell=bash
# shellcheck disable=SC2016 # nothing here is to be expanded
# What fault-test.sh says, in English.

sentence fault.nodrill 'there is no drill "%s"; there are: %s'
sentence fault.kept '%s holds an earlier run; name another directory'
sentence fault.nodir 'there is no directory %s; --check needs one that --keep wrote'
sentence fault.notool '%s is needed and was not found'
sentence fault.norole 'there is no node with the role %s: the cluster is incomplete'
sentence fault.unhealthy 'Nothing was broken: the cluster in the context %s is already unhealthy.%s'
sentence fault.replicas 'its Deployment has %s replicas, not 1'
sentence fault.podnotready 'its pod is not ready'
sentence fault.noleader 'nobody leads'
sentence fault.nofirst 'Nothing was broken: a first write did not succeed: %s'
sentence fault.noterminal 'the context %s is not a local kind or minikube cluster, and there is no terminal to ask for confirmation: pass --yes to break it without asking'
sentence fault.ask 'The nodes in the namespace %s of the context %s will be stopped and started again; writes fail meanwhile. Drills: %s. Begin? [y/N] '
sentence fault.dropped 'Nothing was broken.'
sentence fault.restoring 'restoring the replica counts in the context %s'
sentence fault.unrestored '%s could not be scaled back; do it with: kubectl --context %s -n %s scale %s NAME --replicas=%s'

sentence fault.begin 'Context %s, values %s…, %s writers, drills: %s'
sentence fault.drill.acceptor 'acceptor: one acceptor to zero, and back'
sentence fault.drill.quorum 'quorum: a majority of the acceptors to zero, and back'
sentence fault.drill.acceptors 'acceptors: all acceptors to zero, and back'
sentence fault.drill.all 'all: everything to zero, and back'
sentence fault.drill.leader 'leader: its pod deleted without a warning'
sentence fault.drill.passed '%s: ok in %s s; longest pause without a successful write: %s s'
sentence fault.drill.failed '%s: FAILED in %s s; longest pause without a successful write: %s s'
sentence fault.within '%s: %s s (bound: %s s)'
sentence fault.over '%s: %s s, over the bound of %s s'
sentence fault.toolong 'FAILED: %s: %s s, more than five times the bound of %s s'
sentence fault.readyafter 'pods ready %s s after scaling up'
sentence fault.writeagain 'recovered: a write succeeds after the pods were ready'
sentence fault.writeafter 'recovered: a write succeeds after the pod was deleted (the drill'\''s own, sent once the new leader was seen; other writers may be sooner)'
sentence fault.takespart '%s takes part again, after it was ready'
sentence fault.answer 'a write is answered with HTTP status %s (%s)'
sentence fault.noticed 'noticed: a write is refused as not applied (%s)'
sentence fault.leaderdies '%s leads; its pod %s is deleted'
sentence fault.newleader 'a new leader, %s'
sentence fault.nonefailed 'no write failed'

sentence fault.stays 'FAILED: pods do not go away: %s'
sentence fault.notready 'FAILED: no ready pod of: %s'
sentence fault.nowrite 'FAILED: no write succeeds any more'
sentence fault.left 'FAILED: not everything could be scaled back'
sentence fault.broke 'FAILED: kubectl refused; see above'
sentence fault.writesfailed 'FAILED: %s writes did not succeed'
sentence fault.aside 'FAILED: %s does not take part again'
sentence fault.noquorum 'FAILED: a write was acknowledged without a quorum, at slot %s'
sentence fault.noreason 'FAILED: a write is answered with HTTP status %s; 503 or 504 with a reason was expected'
sentence fault.unnoticed 'FAILED: nobody noticed that there is no quorum: no 503 with a reason'
sentence fault.restarted 'FAILED: the pod %s was restarted'

sentence fault.judging 'The drills are over: settling outcomes and reading the learners'\'' logs.'
sentence fault.unread 'the log of %s cannot be read to its end: %s'
sentence fault.nojudgement 'cannot check %s: it needs the files run, history, settled, faults and log.NODE, as --keep writes them'
sentence fault.counts 'Writes: %s acknowledged, %s refused as not applied, %s unknown (of which later %s applied, %s burnt, %s still unknown), %s other errors.'
sentence fault.wrong.lost 'LOST: %s is not in the log of %s'
sentence fault.wrong.twice 'TWICE: %s in the log of %s'
sentence fault.wrong.elsewhere 'ELSEWHERE: %s, in the log of %s'
sentence fault.wrong.undead 'THERE AFTER ALL: %s in the log of %s'
sentence fault.wrong.unsent 'UNSENT: %s in the log of %s, though nobody is known to have sent it'
sentence fault.wrong.order 'OUT OF ORDER: %s (%s)'
sentence fault.wrong.unordered 'SLOTS OUT OF ORDER: %s in the log of %s'
sentence fault.wrong.differ 'LEARNERS DIFFER: %s: %s'
sentence fault.wrong.unread 'UNREAD: %s was not read to its end%s'
sentence fault.wrong.garbled 'GARBLED: %s (%s)'
sentence fault.wrong.empty 'EMPTY: no acknowledged write in the %s (%s): that proves nothing'
sentence fault.wrong.more '… and %s more'
sentence fault.pass 'VERDICT: PASS: %s acknowledged writes are in the log, each once, at the acknowledged position and in order%s.'
sentence fault.pass.both '; both kinds of refusal held'
sentence fault.pass.refused '; no write refused as not applied is in the log'
sentence fault.pass.burnt '; no burnt write is in the log'
sentence fault.fail 'VERDICT: FAIL: %s things are wrong with the history, %s with the drills.'

sentence fault.help 'Usage: %s [OPTION…] [DRILL…]

Breaks a cluster on Kubernetes on purpose while values are written, waits until
it has healed, and compares what writers were told with what every learner has.

  acceptor              one acceptor to zero and back: no write fails, and it takes
                        part again within 10 s of ready
  quorum                a majority of the acceptors to zero and back: 503 or 504 with
                        a reason within 2 s, no pod is restarted
  acceptors             all acceptors to zero and back: likewise
  all                   everything to zero and back
  leader                the leader'\''s pod is deleted without a warning: another leads
                        within 3 s
By default all drills run, in this order. A missed bound is reported; a drill
fails if it takes more than five times the bound. On machines an acceptor takes
its whole pod along.

  --seconds N           how long a fault lasts (default: 5)
  --writers N           concurrent writers (default: 4)
  --yes                 do not ask, in any context
  --keep DIR            keep the calls, the logs that were compared, and the
                        failures of the drills
  --check DIR           break nothing; check a run that --keep saved
  --lang en|pt          language (default: from the locale, else en)

Only the namespace paxos is touched. Unless the cluster is a local kind or
minikube, the script asks first; without a terminal it then needs --yes. At
the end, after Ctrl-C, and when the terminal is closed, everything is scaled back to
what it was.

Exit codes: 0 VERDICT: PASS · 1 VERDICT: FAIL, or an error · 2 usage · 5 nothing was
begun: the cluster is missing or unhealthy · 130 interrupted'

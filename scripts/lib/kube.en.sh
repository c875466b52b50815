# shellcheck shell=bash
# shellcheck disable=SC2016 # nothing here is to be expanded
# What setup, deploy, run and cleanup say, in English. %s are filled in; a literal % is %%.

sentence kube.option 'unknown option "%s" (see --help)'
sentence kube.argument '%s needs a value (see --help)'
sentence kube.both '%s and %s cannot be combined (see --help)'
sentence kube.badcluster '--cluster: "%s" is not a valid name: use lower-case letters, digits, dots and hyphens, at most 50 characters'
sentence kube.badseconds '--timeout: "%s" is not a whole number of seconds from 1 to 99999'
sentence kube.badimage '%s: "%s" is not an image reference, such as registry.example/paxos:1.2'
sentence kube.badnetwork 'PAXOS_BUILD_NETWORK: "%s" is not a network for docker build, such as host'
sentence kube.badcontext '%s: "%s" is not a context name (kubectl config get-contexts lists them)'
sentence kube.nokubectl 'kubectl was not found: scripts/setup-kubernetes-wsl.sh installs it'
sentence kube.nocontext 'the kubeconfig has no context "%s": kubectl config get-contexts lists the contexts, --context NAME selects one, scripts/deploy-paxos-k8s.sh creates a cluster'
sentence kube.badconfig 'the kubeconfig cannot be read: %s'
sentence kube.silent 'the cluster of the context "%s" does not answer: is it running? (docker ps)'
sentence kube.skew 'kubectl has version %s, the cluster %s: more than one minor version apart is not supported. Use a kubectl closer to the cluster.'
sentence kube.foreign 'the namespace "%s" of "%s" is not ours: it lacks the label %s. Nothing was changed; use another cluster.'

sentence engine.nodocker 'docker was not found: scripts/setup-kubernetes-wsl.sh installs it'
sentence engine.docker 'the Docker engine does not answer: %s
scripts/setup-kubernetes-wsl.sh --check says what to do.'
sentence engine.nokind 'neither kind nor Go was found; Go is enough to run kind, and scripts/setup-kubernetes-wsl.sh installs it'
sentence engine.nominikube 'minikube was not found: scripts/setup-kubernetes-wsl.sh --minikube installs it'
sentence engine.create 'Making the %s cluster "%s" …'
sentence engine.start 'The cluster "%s" is stopped; starting it …'
sentence engine.workers 'refused: the minikube profile "%s" has several nodes, and its default storage class gives the workers directories that only root can write. Use a profile with one node (--minikube --cluster NAME makes one), or make the addon csi-hostpath-driver the default class.'
sentence engine.failed '%s failed for the cluster "%s"; its output is above.'
sentence engine.ports 'Another cluster or program on this computer uses a port from 30301 to 30602 that this cluster needs: only one such cluster can run at a time.'
sentence engine.undo 'Deleting the incomplete cluster "%s" …'
sentence engine.unready 'no node of the cluster "%s" became ready in 90 s after the start; run this again, or see: kubectl --context %s describe nodes'
sentence engine.noclass 'the cluster "%s" has no StorageClass, and its volumes may have data: keep it, and add a default StorageClass'
sentence engine.half 'the cluster "%s" was only partly created and cannot recover. Delete it: scripts/cleanup-paxos-k8s.sh --delete-cluster%s'
sentence engine.mute 'the cluster of the context "%s" did not answer for 90 s: %s may say why'

sentence current.switched 'kubectl now uses the context "%s". To go back: kubectl config use-context %q'
sentence current.other 'kubectl does NOT point at this cluster. Before you use it without --context: kubectl config use-context %q'
sentence volumes.erased 'Erased the data of deleted claims, which minikube had left: %s'
sentence volumes.moved 'Moved directories that belong to no volume to %s in minikube: %s'
sentence volumes.failed 'the data of deleted claims may still be in %s in minikube. Run this again when this works: minikube ssh -p %s'
sentence volumes.retained 'refused: minikube would give the new claim %s the directory of a retained volume. To use that volume again:
  kubectl --context %s patch pv %s -p '\''{"spec":{"claimRef":{"uid":null,"resourceVersion":null}}}'\''
Or, for an empty disk (the next run moves the old files aside):
  kubectl --context %s delete pv %s'
sentence compile.kind 'kind is not installed, so Go compiles it on first use.'
sentence compile.paxosctl 'Compiling paxosctl; the first build takes about five minutes of processor time …'
sentence image.build 'Building the image (version %s). Compiling new code takes about five minutes of processor time …'
sentence image.minikube 'minikube reported no error, but does not have the image. Its disk may be full: minikube ssh -p %s -- df -h /var'
sentence image.failed 'the image could not be built; the last lines of the build are above. If it could not reach the Go module proxy: PAXOS_BUILD_NETWORK=host may help.'
sentence image.lost 'docker built the image and did not keep it: its builder runs outside the engine. "docker buildx use default" selects the built-in builder.'
sentence image.load 'Loading %s into the cluster …'
sentence image.loaded 'The cluster has the image %s.'
sentence image.noload 'the image %s could not be loaded into the cluster'

sentence apply.nooverlay '--overlay: "%s" is not an overlay: use a directory with a kustomization.yaml, or one of: %s'
sentence apply.norender 'the overlay %s cannot be rendered'
sentence apply.strange 'the overlay has something that this script does not apply: %s'
sentence apply.noimage 'no container of the overlay has an image called paxos for %s to replace'
sentence apply.needimage 'the overlay has the image paxos:local, which the cluster of "%s" cannot pull, and images are built only for local clusters: push an image to a registry and pass --image REF'
sentence tls.bad '--tls takes nodes or off, not "%s"; to require TLS of users too, add components/tls-only'
sentence tls.overlay '--tls %s conflicts with this overlay, which says: %s'
sentence tls.managed '--renew: cert-manager renews the certificates of this overlay'
sentence tls.lowered 'this cluster accepts only TLS, and this overlay would turn that off: pass the original --overlay, or --tls nodes'
sentence tls.sudden 'requiring TLS now would lock out all users: first deploy with --tls nodes and without components/tls-only'
sentence tls.older 'these manifests do not support TLS, but the nodes require it: first deploy the current manifests with --tls off'
sentence tls.users 'without TLS nobody can be the operator, and root may have no password: first run paxosctl auth disable'
sentence tls.nothing '--renew: a cluster without TLS has no certificates'
sentence tls.open 'The nodes keep PAXOS_INSECURE until TLS and users are on. Run scripts/run.sh, then deploy again.'
sentence tls.stays.off 'The nodes still run without TLS; --tls nodes turns it on.'
sentence tls.stays.none 'A move to or from TLS is unfinished; --tls nodes or --tls off finishes it.'
sentence tls.notlowered 'the cluster still requires more TLS than you asked for; run this again: %s'
sentence tls.step.none 'TLS: each node accepts connections with and without TLS …'
sentence tls.step.nodes 'TLS: each node requires TLS from other nodes …'
sentence tls.step.all 'TLS: each node requires TLS from everybody …'
sentence tls.step.off 'TLS: each node turns TLS off …'
sentence tls.authority 'Made the authority that signs certificates (Secret paxos-authority).'
sentence tls.made 'Certificates made: %s (Secrets paxos-tls-…).'
sentence tls.failed 'the Secret %s could not be made'
sentence tls.notool 'certificates need paxosctl in the PATH, or Go to build it; --tls off needs neither'
sentence tls.noauthority 'nothing can be signed: put back the Secret paxos-authority, with ca.crt and ca.key'
sentence run.users 'Users are enabled. Whoever may read the Secret paxos-tls-operator is root.'
sentence run.users.failed 'users could not be enabled, so everybody may read and write; run this again: %s'
sentence run.users.plain 'the overlay enables users, which needs TLS: deploy with --tls nodes first'
sentence run.tls 'The nodes answer over TLS only:
  paxosctl status --context %s'
sentence apply.key.made 'Made the key that encrypts gossip (Secret paxos-gossip-key).'
sentence apply.key.kept 'Keeping the existing key that encrypts gossip.'
sentence apply.key.none 'the Secret paxos-gossip-key could not be made'
sentence apply.failed 'kubectl could not apply the manifests; its output is above'
sentence apply.back '%s was scaled to zero; starting it again.'
sentence apply.upgrade 'Updating %s …'

sentence members.bad '--add takes ids of acceptors and learners, such as acceptor4,learner3, not "%s"'
sentence members.nomodel 'the overlay has no node with the same role as %s to copy'
sentence members.copied 'Not in the overlay, so deployed as a copy of the first node with the same role: %s'
sentence members.out 'In the overlay but not a member, so left unchanged: %s. --add deploys such a node.'
sentence members.next 'To make them members: paxosctl member add %s --context %s
Then run this again: it sets the disruption budgets.'
sentence members.seeds 'refused: the ConfigMap says that the acceptors are %s, the overlay says %s, and no node reports the members. Start the nodes, or use an overlay with the first list.'

sentence turn.waiting '%s cannot be stopped safely yet: %s'
sentence turn.noleader 'no proposer leads'
sentence turn.unheard '%s does not hear %s'
sentence turn.pause 'Nothing can be written until %s is back: %s does not vote, and does not heal.'
sentence turn.changing 'a change of members is not complete'
sentence turn.refused 'stopped before %s, which the cluster still needs: %s. The remaining nodes are unchanged. Repair the other nodes and run this again; --force continues anyway and may lose the quorum.'
sentence turn.forced '--force: stopping %s although the cluster still needs it: %s'

sentence pending.line '%s of %s ready; waiting for %s'
sentence pending.restarts 'restarted %s times'
sentence pending.nopod 'no pod yet'
sentence pending.silent 'the cluster of "%s" does not answer'
sentence pending.timeout 'Not everything is ready after %s s.'
sentence pending.item '  %s: %s'
sentence pending.events '--- recent events of the namespace %s'
sentence pending.logs '--- last lines of the pod %s'
sentence pending.more '--- more: kubectl --context %s -n %s describe pods'

sentence deploy.help 'Usage: %s [OPTION…]

Deploys the ten nodes: makes the cluster if there is none, builds the image,
loads it, applies the manifests and waits until every pod is ready. A second run
changes nothing; with new code or settings it replaces one node after the
other: an acceptor only while all others vote, a learner only while the others are
ready. Nodes that are down come first. Members that the overlay lacks are
deployed too, and nodes that were removed do not come back.

  --overlay NAME|DIR    what to apply: one of k8s/overlays, or a directory
                        (default: kind or minikube; required for other clusters)
  --image REF           use this image instead of building one; if the local Docker
                        engine does not have it, the cluster must be able to pull it
  --timeout SECONDS     how long to wait for pods, in an upgrade for each node
                        (default: 300)
  --tls nodes|off       TLS between nodes; a running cluster moves over node by node
                        (default: nodes for a new cluster, else unchanged)
  --add ID[,ID…]        deploy more acceptors or learners; they wait until
                        paxosctl member add makes them members
  --renew               renew all certificates; no node restarts
  --force               replace nodes even while others are down; this may lose
                        the quorum
  --lang en|pt          language (default: from the locale, else en)

Environment: KIND_NODE_IMAGE: the node image of a new kind cluster.
PAXOS_BUILD_NETWORK: the network of "docker build", if "go mod download" cannot
reach the module proxy from the default network; usually host.

The image is built only for kind and minikube. Unless you name a cluster, the chosen
one becomes the current context of kubectl; a remote current context always stays.

Exit codes: 0 ok · 1 error · 2 usage · 130 interrupted'
sentence deploy.nooverlay 'pass --overlay for the cluster of "%s": no overlay suits every cluster'
sentence deploy.namespace 'Made the namespace %s.'
sentence deploy.leaving 'The namespace %s is being deleted; waiting until it is gone …'
sentence deploy.stuck 'the namespace %s is still being deleted: kubectl --context %s get namespace paxos -o yaml shows what blocks it'
sentence deploy.pulled 'Nothing is built or loaded: the nodes of "%s" pull the image (%s).'
sentence deploy.apply 'Applying %s to "%s" …'
sentence machines.nodes 'Nothing was changed: single nodes are deployed here. See docs/operate/machines.md.'
sentence machines.there 'Machines are deployed here. Nothing was changed: repeat with --overlay compact.'
sentence machines.add '--add is for single nodes, and this overlay has machines.'
sentence deploy.same 'Nothing had to be changed; all %s nodes are ready.'
sentence deploy.done '%s objects are new or changed; all %s nodes are ready.'
sentence deploy.mute 'Not ready: %s does not vote, and does not heal by itself. For advice, run: paxosctl explain --context %s'
sentence deploy.alive 'The nodes were started; not answering yet: %s'
sentence deploy.interrupted 'Interrupted; run it again to continue.'
sentence deploy.next 'Next:
  scripts/run.sh%s        initialise the network, see who leads
  scripts/cleanup-paxos-k8s.sh%s'

sentence kubectl.help 'Usage: %s [--lang en|pt] ARGUMENT…

Runs kubectl in the namespace paxos of the cluster that the other scripts choose.'
sentence run.help 'Usage: %s [OPTION…]

Waits for the pods that scripts/deploy-paxos-k8s.sh made, initialises the network
(unless it is initialised already), waits for a leader, checks the health of
every node, and prints where the nodes are. Nodes that were scaled to zero are
left as they are.

  --timeout SECONDS     how long to wait in total (default: 120)
  --lang en|pt          language (default: from the locale, else en)

Exit codes: 0 ok · 1 error · 2 usage · 130 interrupted'
sentence run.nothing 'there is nothing in the namespace %s of "%s": run scripts/deploy-paxos-k8s.sh%s first'
sentence run.zero 'every Deployment is scaled to zero. To start them: kubectl --context %s -n %s scale deployment --all --replicas=1'
sentence run.ready '%s pods are ready.'
sentence run.idles 'Left scaled to zero: %s'
sentence run.noacceptor 'every acceptor is scaled to zero: nothing can be initialised, or chosen'
sentence run.noproposer 'every proposer is scaled to zero: nobody can lead'
sentence run.init.done 'The network is initialised (cluster %s).'
sentence run.init.already 'The network was initialised before (cluster %s); nothing was changed.'
sentence run.init.forming 'the network is forming; waiting for %s'
sentence run.init.strange 'the answer to /init is not understood: progress "%s"'
sentence run.init.refused '%s did not initialise: %s'
sentence run.init.failed 'The network is not initialised: %s'
sentence run.leader '%s leads.'
sentence run.leader.waiting 'waiting for a leader (phase, acceptors answering/needed): %s'
sentence run.leader.none 'Nobody leads. What the proposers say (phase, acceptors answering/needed): %s'
sentence run.health.waiting 'waiting for health: %s'
sentence run.unwell 'not healthy: %s'
sentence run.head 'NODE        ROLE      HEALTH   WHERE'
sentence run.idle 'scaled to zero'
sentence run.silent 'silent'
sentence run.leads 'leads'
sentence run.proxy 'The nodes have no address that can be reached from here. Through the API server:
  kubectl --context %s get --raw /api/v1/namespaces/%s/services/client1:http/proxy/health
  kubectl --context %s -n %s port-forward service/client1 6001:6000'
sentence run.forward 'The nodes have no address that can be reached from here, and the API server is not allowed to connect to them:
  kubectl --context %s -n %s port-forward service/client1 6001:6000'
sentence run.page 'See the cluster: http://%s/ui/'
sentence run.page.kube 'See the cluster: paxosctl ui --context %s'
sentence run.next 'Next:
  scripts/paxos-client.sh%s        the menu: send, read, who leads
  scripts/monitor.sh%s             prepare, accept, learn as they happen
  scripts/fault-test.sh%s          break it and see it heal'

sentence cleanup.help 'Usage: %s [OPTION…]

Deletes what scripts/deploy-paxos-k8s.sh made: the namespace with everything in
it, data included, and the admission policy. Lists it and asks first.

  --keep-data           keep the volume claims, the Secrets and the namespace:
                        the next deploy finds the network as it was
  --delete-cluster      delete the whole kind cluster or minikube profile; needs
                        --cluster NAME unless it is called paxos
  --yes                 do not ask; refused with --delete-cluster if the cluster
                        has other namespaces or cannot be inspected
  --lang en|pt          language (default: from the locale, else en)

Exit codes: 0 ok, or nothing to delete, or you said no · 1 error · 2 usage ·
130 interrupted'
sentence cleanup.notours '--delete-cluster deletes only kind clusters and minikube profiles; the context "%s" belongs to neither'
sentence cleanup.name '--delete-cluster deletes this cluster only if you name it: pass %s'
sentence cleanup.foreign '--yes is refused for the cluster "%s", which has namespaces that are not ours: %s. Nothing was deleted; without --yes you are asked.'
sentence cleanup.blind '--yes is refused for the cluster "%s", which cannot be inspected. Nothing was deleted; without --yes you are asked.'
sentence cleanup.bare 'The cluster "%s" was only partly created: it never had a database, so it is empty.'
sentence cleanup.unseen '  it could NOT be inspected: it may hold the work of others'
sentence cleanup.onlykept 'Nothing is left to delete in "%s"; kept: %s'
sentence cleanup.nothing 'Nothing of ours is in "%s".'
sentence cleanup.will 'In "%s" this will be deleted:'
sentence cleanup.cluster '  the whole %s cluster "%s", whatever is in it'
sentence cleanup.others '  with namespaces that are not ours: %s'
sentence cleanup.objects '  objects of %s: %s'
sentence cleanup.namespace '  the namespace %s itself'
sentence cleanup.data '  DATA, permanently: %s'
sentence cleanup.leftovers '  DATA of deleted claims that minikube has left, unless a volume retains it: %s'
sentence cleanup.kept 'What stays: the namespace %s, its Secrets, and the data: %s'
sentence cleanup.ask 'Delete it? [y/N] '
sentence cleanup.ask.stop 'Stop the %s cluster "%s"? [y/N] '
sentence cleanup.ask.delete 'Delete the whole %s cluster "%s"? [y/N] '
sentence cleanup.how.stop 'To stop the cluster: %s'
sentence cleanup.how.delete 'To delete the cluster with all its data: scripts/cleanup-paxos-k8s.sh %s'
sentence cleanup.noterminal 'no terminal to ask for confirmation: pass --yes to delete without asking'
sentence cleanup.left 'Nothing was deleted.'
sentence cleanup.waiting 'Waiting until it is gone …'
sentence cleanup.failed 'not everything could be deleted; the output of kubectl is above. To see what is left: kubectl --context %s -n paxos get all,pvc'
sentence cleanup.done 'Done.'

sentence setup.help 'Usage: %s [OPTION…]

Checks docker, curl, kubectl, Go, and kind or minikube, and installs what is missing
on Debian, Ubuntu and WSL. Every command is shown, and runs only if you confirm it.

  --kind                for kind clusters; with Go, kind needs no
                        installation: go.mod has it
  --minikube            for minikube (default, if the other scripts would use it)
  --check               only report
  --dry-run             print the commands, and run none
  --yes                 do not ask
  --lang en|pt          language (default: from the locale, else en)

Exit codes: 0 nothing is missing, or --dry-run · 1 something is missing · 2 usage ·
130 interrupted'
sentence setup.checkonly '--check only reports: it cannot be combined with --yes or --dry-run'
sentence setup.engine 'Checking the tools for %s.'
sentence setup.head 'TOOL       FOUND      NEEDED   STATE        HOW TO GET IT'
sentence setup.ok 'ok'
sentence setup.missing 'missing'
sentence setup.old 'too old'
sentence setup.off 'no engine'
sentence setup.how.docker 'sudo apt-get install docker.io (https://docs.docker.com/engine/install/), or Docker Desktop'
sentence setup.how.group 'the engine runs, but you may not use it: sudo usermod -aG docker "$USER", then log in again'
sentence setup.how.engine 'the engine does not answer: sudo systemctl start docker, or sudo service docker start'
sentence setup.how.wsl 'the engine does not answer: start Docker Desktop, or switch systemd on (see below)'
sentence setup.how.package 'sudo apt-get install %s'
sentence setup.how.download '%s from %s'
sentence setup.how.kind 'Go is enough ("go tool kind" in this repository), or %s from https://kind.sigs.k8s.io'
sentence setup.wsl 'On WSL there are two ways to get Docker. Docker Desktop: Settings, Resources, WSL
integration, switch this distribution on. Or an engine inside WSL, which needs systemd:
put "[boot]" and "systemd=true" into /etc/wsl.conf, then "wsl.exe --shutdown".'
sentence setup.byhand 'This is neither Debian nor Ubuntu: install the missing tools by hand.'
sentence setup.noterminal 'no terminal to ask for confirmation: --yes installs without asking, --check only reports, --dry-run prints the commands'
sentence setup.installing '%s:'
sentence setup.ask '  Run it? [y/N] '
sentence setup.skipped '  Not run.'
sentence setup.compares '  (then the SHA-256 of %s is compared with the published one)'
sentence setup.matches '  The SHA-256 of %s is the published one.'
sentence setup.checksum '%s from %s does not match its published checksum; it was deleted'
sentence setup.arch 'nothing is published for this processor (%s); install it by hand'
sentence setup.failed '%s was not installed'
sentence setup.relogin '  Log in again, so that you may use the engine.'
sentence setup.complete 'Everything is there. Next: scripts/deploy-paxos-k8s.sh%s'
sentence setup.incomplete 'something is still missing; see the table'

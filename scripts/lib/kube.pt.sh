# shellcheck shell=bash
# shellcheck disable=SC2016 # nothing here is to be expanded
# What setup, deploy, run and cleanup say, in Brazilian Portuguese.

sentence kube.option 'opção desconhecida "%s" (veja --help)'
sentence kube.argument '%s precisa de um valor (veja --help)'
sentence kube.both '%s e %s não combinam (veja --help)'
sentence kube.badcluster '--cluster: "%s" não é um nome: letras minúsculas, dígitos, pontos e hifens, no máximo 50'
sentence kube.badseconds '--timeout: "%s" não é um número inteiro de segundos de 1 a 99999'
sentence kube.badimage '%s: "%s" não é uma referência de imagem, como registry.example/paxos:1.2'
sentence kube.badnetwork 'PAXOS_BUILD_NETWORK: "%s" não é uma rede do docker build, como host'
sentence kube.badcontext '%s: "%s" não é nome de um contexto (kubectl config get-contexts os lista)'
sentence kube.nokubectl 'kubectl não foi encontrado: scripts/setup-kubernetes-wsl.sh o instala'
sentence kube.nocontext 'o kubeconfig não tem o contexto "%s": kubectl config get-contexts lista os que tem, scripts/deploy-paxos-k8s.sh cria um cluster, --context NAME indica outro'
sentence kube.badconfig 'o kubeconfig não pode ser lido: %s'
sentence kube.silent 'o cluster do contexto "%s" não responde: está em execução? (docker ps)'
sentence kube.skew 'O kubectl é da versão %s, o cluster da %s: mais de uma versão menor de distância não é suportado. Use um kubectl mais próximo.'
sentence kube.foreign 'o namespace "%s" de "%s" não é nosso: falta o rótulo %s. Nada foi alterado; use outro cluster.'

sentence engine.nodocker 'docker não foi encontrado: scripts/setup-kubernetes-wsl.sh o instala'
sentence engine.docker 'o Docker não responde: %s
scripts/setup-kubernetes-wsl.sh --check diz o que fazer.'
sentence engine.nokind 'nem kind nem Go foram encontrados; com Go, o repositório tem o seu próprio kind: scripts/setup-kubernetes-wsl.sh o instala'
sentence engine.nominikube 'minikube não foi encontrado: scripts/setup-kubernetes-wsl.sh --minikube o instala'
sentence engine.create 'Criando o cluster %s "%s" …'
sentence engine.start 'O cluster "%s" está parado; iniciando-o …'
sentence engine.workers 'recusado: o perfil "%s" do minikube tem vários nós, e sua classe de armazenamento padrão dá aos workers diretórios em que só o root pode escrever. Use um perfil com um nó (--minikube --cluster NOME cria um), ou torne o addon csi-hostpath-driver a classe padrão.'
sentence engine.failed '%s falhou com o cluster "%s"; o que ele disse está acima.'
sentence engine.ports 'Outro cluster ou programa desta máquina ocupa uma porta de 30301 a 30602 que este cluster quer: só um cluster assim pode rodar por vez.'
sentence engine.undo 'Apagando o que foi criado do cluster "%s" …'
sentence engine.unready 'nenhum nó do cluster "%s" ficou pronto em 90 s depois do início; execute de novo, ou veja: kubectl --context %s describe nodes'
sentence engine.noclass 'o cluster "%s" não tem StorageClass, e seus volumes podem ter dados: mantenha-o, e adicione uma StorageClass padrão'
sentence engine.half 'o cluster "%s" está pela metade, e não se recupera. Apague-o: scripts/cleanup-paxos-k8s.sh --delete-cluster%s'
sentence engine.mute 'o cluster do contexto "%s" não respondeu por 90 s: %s talvez diga por quê'

sentence current.switched 'O kubectl agora usa o contexto "%s". Para voltar: kubectl config use-context %q'
sentence current.other 'O kubectl NÃO aponta para este cluster. Antes de usá-lo sem --context: kubectl config use-context %q'
sentence volumes.erased 'Apagados os dados de claims excluídos, que o minikube havia deixado: %s'
sentence volumes.moved 'Diretórios que não pertencem a nenhum volume foram movidos para %s no minikube: %s'
sentence volumes.failed 'os dados de claims excluídos podem ainda estar em %s no minikube. Execute de novo quando isto funcionar: minikube ssh -p %s'
sentence volumes.retained 'recusado: o minikube daria ao novo claim %s o diretório de um volume retido. Para usar esse volume de novo:
  kubectl --context %s patch pv %s -p '\''{"spec":{"claimRef":{"uid":null,"resourceVersion":null}}}'\''
Ou, para um disco vazio (a próxima execução move os arquivos antigos para outro lugar):
  kubectl --context %s delete pv %s'
sentence compile.kind 'O kind não está instalado, então o Go o compila no primeiro uso.'
sentence compile.paxosctl 'Compilando o paxosctl; a primeira compilação leva cerca de cinco minutos de processador …'
sentence image.build 'Construindo a imagem (versão %s). Compilar código novo leva cerca de cinco minutos de processador …'
sentence image.minikube 'o minikube não relatou erro, mas não tem a imagem. O disco dele pode estar cheio: minikube ssh -p %s -- df -h /var'
sentence image.failed 'a imagem não pôde ser construída; as últimas linhas da construção estão acima. Se ela não alcançou o proxy de módulos do Go, PAXOS_BUILD_NETWORK=host pode ajudar.'
sentence image.lost 'o docker construiu a imagem e não a guardou: o construtor dele trabalha em outro lugar. "docker buildx use default" escolhe o do próprio Docker.'
sentence image.load 'Carregando %s no cluster …'
sentence image.loaded 'O cluster já tem a imagem %s.'
sentence image.noload 'a imagem %s não pôde ser carregada no cluster'

sentence apply.nooverlay '--overlay: "%s" não é um overlay: um diretório com um kustomization.yaml, ou um destes: %s'
sentence apply.norender 'o overlay %s não pode ser montado'
sentence apply.strange 'o overlay tem algo que este script não aplica: %s'
sentence apply.noimage 'nenhum contêiner do overlay tem uma imagem chamada paxos, então %s não tem lugar'
sentence apply.needimage 'o overlay tem a imagem paxos:local, que o cluster de "%s" não consegue baixar, e nada é construído para um cluster que não é desta máquina: dê --image REF, publicada de onde ele possa baixar'
sentence tls.bad '--tls aceita nodes ou off, não "%s"; TLS para todos é components/tls-only'
sentence tls.overlay '--tls %s não combina com este overlay, que diz: %s'
sentence tls.managed '--renew: o cert-manager renova os certificados deste overlay'
sentence tls.lowered 'este cluster só aceita TLS, e este overlay mudaria isso: informe o --overlay dele, ou --tls nodes'
sentence tls.sudden 'só TLS excluiria todos os usuários: implante antes com --tls nodes e sem components/tls-only'
sentence tls.older 'estes manifestos não conhecem TLS, e os nós o exigem: implante antes os atuais com --tls off'
sentence tls.users 'sem TLS ninguém pode ser o operador, e root pode não ter senha: antes, paxosctl auth disable'
sentence tls.nothing '--renew: um cluster sem TLS não tem certificados'
sentence tls.open 'Os nós mantêm PAXOS_INSECURE até haver TLS e usuários. Rode scripts/run.sh e implante de novo.'
sentence tls.stays.off 'Os nós falam sem TLS, como antes; --tls nodes faz a mudança.'
sentence tls.stays.none 'Uma mudança de TLS ficou pela metade; --tls nodes ou --tls off a termina.'
sentence tls.notlowered 'o cluster ainda exige mais TLS do que foi pedido; execute de novo: %s'
sentence tls.step.none 'TLS: cada nó aceita conexões com e sem ele …'
sentence tls.step.nodes 'TLS: cada nó o exige dos nós …'
sentence tls.step.all 'TLS: cada nó o exige de todos …'
sentence tls.step.off 'TLS: cada nó deixa de usá-lo …'
sentence tls.authority 'Criada a autoridade que assina certificados (Secret paxos-authority).'
sentence tls.made 'Certificados criados: %s (Secrets paxos-tls-…).'
sentence tls.failed 'o Secret %s não pôde ser criado'
sentence tls.notool 'certificados exigem o paxosctl no PATH, ou Go para compilá-lo; --tls off dispensa ambos'
sentence tls.noauthority 'nada pode ser assinado: reponha o Secret paxos-authority, com ca.crt e ca.key'
sentence run.users 'Os usuários estão ativados. Quem pode ler o Secret paxos-tls-operator é root.'
sentence run.users.failed 'os usuários não foram ativados, e todos podem ler e escrever; execute de novo: %s'
sentence run.users.plain 'o overlay pede usuários, e eles exigem TLS: implante antes com --tls nodes'
sentence run.tls 'Os nós só respondem por TLS:
  paxosctl status --context %s'
sentence apply.key.made 'Criada a chave que cifra o gossip (Secret paxos-gossip-key).'
sentence apply.key.kept 'A chave que cifra o gossip já existe; ela fica.'
sentence apply.key.none 'o Secret paxos-gossip-key não pôde ser criado'
sentence apply.failed 'kubectl não conseguiu aplicar isto; o que ele disse está acima'
sentence apply.back '%s estava escalado a zero; ele volta.'
sentence apply.upgrade '%s muda …'

sentence members.bad '--add recebe ids de acceptors e learners, como acceptor4,learner3, e não "%s"'
sentence members.nomodel 'o overlay não tem nenhum nó do papel de %s que pudesse ser copiado'
sentence members.copied 'Fora do overlay, e implantado como o primeiro nó desse papel: %s'
sentence members.out 'No overlay, sem ser membro, e deixado como está: %s. --add implanta um nó assim.'
sentence members.next 'Para torná-los membros: paxosctl member add %s --context %s
Depois execute isto de novo: isso ajusta os orçamentos de interrupção.'
sentence members.seeds 'recusado: o ConfigMap diz que os acceptors são %s, o overlay diz %s, e nenhum nó informa os membros. Inicie os nós, ou use um overlay com a primeira lista.'

sentence turn.waiting '%s ainda não pode faltar: %s'
sentence turn.noleader 'nenhum proposer lidera'
sentence turn.unheard '%s não ouve %s'
sentence turn.pause 'Nada pode ser escrito até %s voltar: %s não vota, e não se recupera.'
sentence turn.changing 'uma mudança de membros não está completa'
sentence turn.refused 'parado antes de %s, que não pode faltar: %s. Os nós depois dele continuam como estavam. Conserte os outros e execute de novo; --force segue assim mesmo, e pode tirar o quórum.'
sentence turn.forced '--force: %s é parado embora não possa faltar: %s'

sentence pending.line '%s de %s prontos; esperando %s'
sentence pending.restarts 'reiniciado %s vezes'
sentence pending.nopod 'ainda sem pod'
sentence pending.silent 'o cluster de "%s" não responde'
sentence pending.timeout 'Nem tudo está pronto depois de %s s.'
sentence pending.item '  %s: %s'
sentence pending.events '--- eventos recentes do namespace %s'
sentence pending.logs '--- últimas linhas do pod %s'
sentence pending.more '--- mais: kubectl --context %s -n %s describe pods'

sentence deploy.help 'Uso: %s [OPÇÃO…]

Implanta os dez nós: cria o cluster se não houver, constrói a imagem, carrega-a,
aplica os manifestos e espera até todos os pods estarem prontos. Uma segunda
execução não muda nada; com código ou configuração nova, troca um nó depois do
outro: um acceptor só enquanto todos os outros votam, um learner só enquanto os
outros estão prontos. O que já está parado vem primeiro. Membros que faltam no
overlay também são implantados, e nós que foram removidos não voltam.

  --overlay NAME|DIR    o que é aplicado: um de k8s/overlays, ou um diretório
                        (padrão: kind ou minikube; obrigatório para outros clusters)
  --image REF           esta imagem em vez de construir uma; se o Docker desta
                        máquina não a tiver, o cluster precisa conseguir baixá-la
  --timeout SECONDS     quanto esperar pelos pods, numa atualização por cada nó
                        (padrão: 300)
  --tls nodes|off       TLS entre os nós; um cluster em execução muda nó por nó
                        (padrão: nodes para um cluster novo, senão como está)
  --add ID[,ID…]        implanta mais acceptors ou learners; eles esperam até que
                        paxosctl member add os torne membros
  --renew               refaz todos os certificados; isso não reinicia nenhum nó
  --force               troca nós embora outros faltem: isso pode tirar o quórum
  --lang en|pt          idioma; por padrão o da localidade, se existir

Ambiente: KIND_NODE_IMAGE: a imagem dos nós de um novo cluster kind.
PAXOS_BUILD_NETWORK: a rede do "docker build", se "go mod download" não alcança o
proxy de módulos pela rede padrão: em geral, host.

A imagem só é construída para kind e minikube. Se você não indicar um cluster, o
escolhido vira o contexto atual do kubectl; um contexto atual remoto nunca é trocado.

Códigos de saída: 0 ok · 1 erro · 2 uso · 130 interrompido'
sentence deploy.nooverlay 'dê --overlay para o cluster de "%s": nenhum serve para todos os clusters'
sentence deploy.namespace 'Criado o namespace %s.'
sentence deploy.leaving 'O namespace %s está sendo apagado; esperando sumir …'
sentence deploy.stuck 'o namespace %s ainda está sendo apagado: kubectl --context %s get namespace paxos -o yaml diz o que o segura'
sentence deploy.pulled 'Nada é construído nem carregado: os nós de "%s" baixam a imagem (%s).'
sentence deploy.apply 'Aplicando %s em "%s" …'
sentence machines.nodes 'Nada foi alterado: há nós avulsos aqui. Veja docs/operate/machines.md.'
sentence machines.there 'Há máquinas aqui. Nada foi alterado: repita com --overlay compact.'
sentence machines.add '--add é para nós avulsos, e este overlay tem máquinas.'
sentence deploy.same 'Nada precisou mudar; todos os %s nós estão prontos.'
sentence deploy.done '%s objetos são novos ou mudaram; todos os %s nós estão prontos.'
sentence deploy.mute 'Não está pronto: %s não vota, e não se recupera sozinho. O que ajuda: paxosctl explain --context %s'
sentence deploy.alive 'Os nós foram iniciados; ainda não respondem: %s'
sentence deploy.interrupted 'Interrompido; execute de novo: continua de onde parou.'
sentence deploy.next 'A seguir:
  scripts/run.sh%s        inicializar a rede, ver quem lidera
  scripts/cleanup-paxos-k8s.sh%s'

sentence kubectl.help 'Uso: %s [--lang en|pt] ARGUMENTO…

Executa o kubectl no namespace paxos do cluster que os outros scripts escolhem.'
sentence run.help 'Uso: %s [OPÇÃO…]

Espera pelos pods que scripts/deploy-paxos-k8s.sh criou, inicializa a rede (uma
vez: uma segunda execução a encontra pronta), espera por um líder, verifica a
saúde de cada nó e mostra onde eles estão. Nós escalados a zero ficam como estão.

  --timeout SECONDS     quanto esperar por tudo (padrão: 120)
  --lang en|pt          idioma; por padrão o da localidade, se existir

Códigos de saída: 0 ok · 1 algo não está como deveria · 2 uso · 130 interrompido'
sentence run.nothing 'não há nada no namespace %s de "%s": antes, scripts/deploy-paxos-k8s.sh%s'
sentence run.zero 'todos os Deployments estão escalados a zero. De volta: kubectl --context %s -n %s scale deployment --all --replicas=1'
sentence run.ready '%s pods estão prontos.'
sentence run.idles 'Escalados a zero, e deixados assim: %s'
sentence run.noacceptor 'todos os acceptors estão escalados a zero: nada pode ser inicializado, nem escolhido'
sentence run.noproposer 'todos os proposers estão escalados a zero: ninguém pode liderar'
sentence run.init.done 'A rede está inicializada (cluster %s).'
sentence run.init.already 'A rede já estava inicializada (cluster %s); nada foi alterado.'
sentence run.init.forming 'a rede está se formando; esperando %s'
sentence run.init.strange 'a resposta a /init não foi entendida: progresso "%s"'
sentence run.init.refused '%s não inicializou: %s'
sentence run.init.failed 'A rede não está inicializada: %s'
sentence run.leader '%s lidera.'
sentence run.leader.waiting 'esperando um líder (fase, acceptors que respondem/necessários): %s'
sentence run.leader.none 'Ninguém lidera. O que os proposers dizem (fase, acceptors que respondem/necessários): %s'
sentence run.health.waiting 'esperando a saúde: %s'
sentence run.unwell 'sem saúde: %s'
sentence run.head 'NÓ          PAPEL     SAÚDE    ONDE'
sentence run.idle 'escalado a zero'
sentence run.silent 'mudo'
sentence run.leads 'lidera'
sentence run.proxy 'Os nós não têm endereço acessível daqui. Pelo servidor da API:
  kubectl --context %s get --raw /api/v1/namespaces/%s/services/client1:http/proxy/health
  kubectl --context %s -n %s port-forward service/client1 6001:6000'
sentence run.forward 'Os nós não têm endereço acessível daqui, e o servidor da API não pode falar com eles:
  kubectl --context %s -n %s port-forward service/client1 6001:6000'
sentence run.page 'Veja o cluster: http://%s/ui/'
sentence run.page.kube 'Veja o cluster: paxosctl ui --context %s'
sentence run.next 'A seguir:
  scripts/paxos-client.sh%s        o menu: enviar, ler, quem lidera
  scripts/monitor.sh%s             prepare, accept, learn enquanto acontecem
  scripts/fault-test.sh%s          quebrar e ver sarar'

sentence cleanup.help 'Uso: %s [OPÇÃO…]

Apaga o que scripts/deploy-paxos-k8s.sh criou: o namespace com tudo o que há nele,
dados inclusive, e a política de admissão. Antes diz o que é, e pergunta.

  --keep-data           mantém os volumes, os Secrets e o namespace: a próxima
                        implantação encontra a rede como estava
  --delete-cluster      apaga o cluster inteiro do kind, ou o perfil do minikube;
                        um que não se chame paxos, só por --cluster NAME
  --yes                 não pergunta; é recusado com --delete-cluster se houver
                        namespaces de outros, ou se isso não se vê
  --lang en|pt          idioma; por padrão o da localidade, se existir

Códigos de saída: 0 ok, ou não havia nada, ou você disse não · 1 erro · 2 uso ·
130 interrompido'
sentence cleanup.notours '--delete-cluster apaga clusters do kind e perfis do minikube; o contexto "%s" não é de nenhum dos dois'
sentence cleanup.name '--delete-cluster só apaga este cluster se você o indicar: passe %s'
sentence cleanup.foreign '--yes não é resposta para o cluster "%s", que tem namespaces que não são nossos: %s. Nada foi apagado; sem --yes há uma pergunta.'
sentence cleanup.blind '--yes não é resposta para o cluster "%s": não dá para ver o que há nele. Nada foi apagado; sem --yes há uma pergunta.'
sentence cleanup.bare 'O cluster "%s" está pela metade: nunca teve banco de dados, então não há nada nele.'
sentence cleanup.unseen '  NÃO foi possível olhar dentro dele: pode haver trabalho de outros'
sentence cleanup.onlykept 'Não resta nada a apagar em "%s"; ficam: %s'
sentence cleanup.nothing 'Não há nada nosso em "%s".'
sentence cleanup.will 'Em "%s" será apagado:'
sentence cleanup.cluster '  o cluster %s "%s" inteiro, com tudo o que há nele'
sentence cleanup.others '  com namespaces que não são nossos: %s'
sentence cleanup.objects '  objetos de %s: %s'
sentence cleanup.namespace '  o próprio namespace %s'
sentence cleanup.data '  DADOS, para sempre: %s'
sentence cleanup.leftovers '  DADOS de claims excluídos que o minikube deixou, salvo se um volume os retém: %s'
sentence cleanup.kept 'O que fica: o namespace %s, os Secrets dele, e os dados: %s'
sentence cleanup.ask 'Apagar? [s/N] '
sentence cleanup.ask.stop 'Parar o cluster %s "%s"? [s/N] '
sentence cleanup.ask.delete 'Apagar todo o cluster %s "%s"? [s/N] '
sentence cleanup.how.stop 'Para parar o cluster: %s'
sentence cleanup.how.delete 'Para apagar o cluster com todos os seus dados: scripts/cleanup-paxos-k8s.sh %s'
sentence cleanup.noterminal 'não há a quem perguntar: dê --yes para apagar sem pergunta'
sentence cleanup.left 'Nada foi apagado.'
sentence cleanup.waiting 'Esperando sumir …'
sentence cleanup.failed 'nem tudo pôde ser apagado; o que o kubectl disse está acima. O que resta: kubectl --context %s -n paxos get all,pvc'
sentence cleanup.done 'Feito.'

sentence setup.help 'Uso: %s [OPÇÃO…]

Verifica docker, curl, kubectl, Go, e kind ou minikube, e instala o que falta em
Debian, Ubuntu e WSL. Cada comando é mostrado, e executado depois de um sim.

  --kind                para clusters kind; com Go, o kind não precisa ser
                        instalado: go.mod o tem
  --minikube            para minikube (padrão, se os outros scripts o usariam)
  --check               só relata
  --dry-run             mostra os comandos, e não executa nenhum
  --yes                 não pergunta
  --lang en|pt          idioma; por padrão o da localidade, se existir

Códigos de saída: 0 tudo está aí, ou --dry-run · 1 falta algo · 2 uso ·
130 interrompido'
sentence setup.checkonly '--check só relata: nem --yes nem --dry-run combinam com ele'
sentence setup.engine 'Verificando as ferramentas para o %s.'
sentence setup.head 'PROGRAMA   ACHADO     MÍNIMO   ESTADO       COMO OBTER'
sentence setup.ok 'ok'
sentence setup.missing 'falta'
sentence setup.old 'antigo'
sentence setup.off 'parado'
sentence setup.how.docker 'sudo apt-get install docker.io (https://docs.docker.com/engine/install/), ou Docker Desktop'
sentence setup.how.group 'o Docker roda, mas não para você: sudo usermod -aG docker "$USER", e entre de novo na sessão'
sentence setup.how.engine 'o Docker não responde: sudo systemctl start docker, ou sudo service docker start'
sentence setup.how.wsl 'o Docker não responde: inicie o Docker Desktop, ou ligue o systemd (veja abaixo)'
sentence setup.how.package 'sudo apt-get install %s'
sentence setup.how.download '%s de %s'
sentence setup.how.kind 'Go basta ("go tool kind" neste repositório), ou %s de https://kind.sigs.k8s.io'
sentence setup.wsl 'No WSL há dois caminhos para o Docker. Docker Desktop: Settings, Resources, WSL
integration, ligue esta distribuição. Ou o Docker aqui dentro, que quer systemd:
ponha "[boot]" e "systemd=true" em /etc/wsl.conf, depois "wsl.exe --shutdown".'
sentence setup.byhand 'Isto não é Debian nem Ubuntu: instale à mão o que falta acima.'
sentence setup.noterminal 'não há a quem perguntar: --yes instala sem perguntas, --check só relata, --dry-run mostra os comandos'
sentence setup.installing '%s:'
sentence setup.ask '  Executar? [s/N] '
sentence setup.skipped '  Não executado.'
sentence setup.compares '  (depois o SHA-256 de %s é comparado com o publicado)'
sentence setup.matches '  O SHA-256 de %s é o publicado.'
sentence setup.checksum '%s de %s não tem a soma de verificação publicada; foi apagado'
sentence setup.arch 'nada é publicado para este processador (%s); instale à mão'
sentence setup.failed '%s não foi instalado'
sentence setup.relogin '  Entre de novo na sessão, para poder usar o Docker.'
sentence setup.complete 'Tudo está aí. A seguir: scripts/deploy-paxos-k8s.sh%s'
sentence setup.incomplete 'ainda falta algo; veja a tabela'

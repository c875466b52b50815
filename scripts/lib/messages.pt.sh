# shellcheck shell=bash
# shellcheck disable=SC2016 # nothing here is to be expanded
# The scripts' sentences in Portuguese, as it is written in Brazil. The %s stand
# in the same order as in messages.en.sh; a test compares them.

sentence curl.missing 'o curl é necessário e não foi encontrado'
sentence paxosctl.missing 'o paxosctl é necessário: ponha um desta versão no PATH, ou instale o Go, que o compila deste checkout'
sentence language.none 'não há frases no idioma "%s"; existem: en, pt'

sentence target.help '
Qual cluster Kubernetes:
  --kind                um cluster kind local
  --minikube            o seu minikube
  --cluster NOME        o cluster kind NOME; com --minikube, o perfil NOME
  --context NOME        qualquer cluster, pelo seu contexto do kubectl
Sem elas: $PAXOS_CONTEXT, senão o cluster kind paxos, senão o seu minikube, senão um
novo cluster kind, que o script de deploy cria. Um cluster remoto precisa ser indicado.'
sentence target.cluster 'Usando o cluster %s "%s".'
sentence target.context 'Usando o contexto "%s".'
sentence target.remote 'o contexto "%s" leva a outro computador; para usá-lo, passe --context %s'
sentence target.several 'o minikube tem vários perfis (%s): indique um com --context'
sentence target.stopped 'O cluster %s "%s" está parado. Para iniciá-lo: %s'
sentence target.nocontext 'o cluster existe, mas o kubeconfig não tem o contexto "%s". Para adicioná-lo: %s'
sentence target.empty '%s está vazia, e não se sabe qual é o cluster: dê-lhe um valor, ou remova-a'
sentence target.addresses 'PAXOS_CLIENT_ADDRESSES não é lida: remova-a e defina PAXOS_ENDPOINTS=host:porta,host:porta'
sentence target.unused '%s pode indicar um cluster diferente do padrão, mas não o seleciona: corrija-a ou remova-a (veja --help)'
sentence local.none 'Nenhum cluster local responde tampouco.'
sentence kube.used 'Kubernetes: contexto %s, namespace %s'
sentence kube.nonodes 'o namespace %s no contexto %s não tem nós: scripts/deploy-paxos-k8s.sh%s os cria'
sentence forward.failed 'o kubectl port-forward para %s no contexto %s não inicia; o pod dele está lá?'
sentence operator.none 'este cluster pede um certificado, e o Secret paxos-tls-operator não pode ser lido'
sentence nodes.unknown 'não há %s "%s"; existem: %s'

sentence usage.option 'opção desconhecida "%s"; um valor que começa com hífen precisa de -- antes dele (veja --help)'
sentence usage.argument '%s precisa de %s (veja --help)'
sentence usage.verb 'escolha desconhecida "%s" (veja --help)'
sentence usage.number '%s: "%s" não é um número inteiro (veja --help)'
sentence usage.seconds '%s: "%s" não é um número de segundos (veja --help)'
sentence usage.extra 'argumento inesperado "%s"; um valor com espaços precisa de aspas (veja --help)'
sentence usage.stray 'argumento inesperado "%s" (veja --help)'
sentence usage.both 'dê o valor como argumento ou com --stdin, não os dois'
sentence usage.consistency '"%s" não é uma consistência: linearizable, session, bounded ou stale'
sentence a.value 'um valor'
sentence a.key 'uma chave'
sentence a.pair 'uma chave e um valor'
sentence an.argument 'um argumento'

sentence random.none 'não há fonte de números aleatórios para uma chave; dê uma com --key'

sentence send.applied 'Aplicado no slot %s, posição %s. (chave %s)'
sentence send.chosen 'Escolhido no slot %s, posição %s. (chave %s)'
sentence send.refused 'Recusado: %s'
sentence send.notapplied 'Não aplicado: %s'
sentence send.again 'Esta tentativa não foi aplicada (%s), mas o resultado de uma anterior ainda é desconhecido. (chave %s)'
sentence send.unknown 'DESCONHECIDO: pode ser aplicado mais tarde, ou nunca: %s'
sentence send.unknown.how 'Para resolver:
  reenviar      repita o comando com --key %s
  perguntar     %s outcome %s
  descartar     %s burn %s'
sentence send.what 'r reenviar com a mesma chave · o perguntar o resultado · b descartar · Enter deixar assim: '
sentence send.follow 'Enviar para %s em vez disso? [s/N] '
sentence send.empty 'Enviar o valor vazio? [s/N] '
sentence send.pasted '%s linhas foram coladas. Enviar todas como um só valor? [s/N] '
sentence send.dropped 'Nada foi enviado.'

sentence outcome.applied '%s: aplicado no slot %s, posição %s.'
sentence outcome.burnt '%s: descartado; nada será aplicado com esta chave, nunca.'
sentence outcome.not-seen '%s: não visto até agora. Isso não é nunca: uma cópia ainda pode estar a caminho.'
sentence outcome.other '%s: %s.'

sentence read.stale 'Nenhum quórum confirmou esta leitura, então ela é desatualizada: podem faltar os valores mais novos.'
sentence read.more 'Enter para mais, q para parar: '
sentence failed.1 'Erro:'
sentence failed.2 'Pedido inválido:'
sentence failed.3 'Não encontrado:'
sentence failed.4 'Conflito:'
sentence failed.5 'Indisponível:'
sentence failed.6 'DESCONHECIDO: pode ter efeito mais tarde, ou nunca:'
sentence failed.7 'Sem permissão:'

sentence store.absent 'Não havia essa chave: nada foi apagado.'

sentence leader.yes '%s lidera em %s.'
sentence leader.none 'Nenhum líder foi encontrado.'
sentence system.sum '%s de %s nós respondem.'
sentence yes.letters 'sSyY'

sentence menu '
Paxos · cliente: %s
  1  escolher o cliente
  2  enviar um valor
  3  ler os valores
  4  ver as respostas
  5  status do cliente
  6  status do líder
  7  enviar direto a um proposer
  8  status do sistema inteiro
  9  gravar uma chave     10  ler uma chave
 11  apagar uma chave     12  listar as chaves
 13  listar os membros
  q  sair'
sentence menu.choose 'Escolha: '
sentence menu.bad '"%s" não é uma escolha: de 1 a 13, ou q.'
sentence menu.value 'Valor: '
sentence menu.client 'Cliente (número ou nome, Enter para qualquer um): '
sentence menu.proposer 'Proposer (número ou nome, Enter para o líder): '
sentence menu.key 'Chave: '
sentence menu.prefix 'Chaves que começam com (Enter para todas): '
sentence menu.consistency 'Quão atual? l linearizable · s session · b bounded, até 1s · t stale · Enter para %s: '
sentence menu.selected 'Cliente escolhido: %s.'
sentence menu.any 'qualquer um'
sentence menu.bye 'Até logo.'

sentence client.help 'Uso: %s [OPÇÃO…] [ESCOLHA [ARGUMENTO]]

Sem uma escolha, um menu interativo. Uma escolha é seu número ou seu nome:
  1 clients             lista os clientes
  2 send VALOR          envia um valor por um cliente
  3 read                lê os valores na ordem do log
  4 responses           o que os learners reportaram ao cliente
  5 status              o status do cliente
  6 leader              quem lidera
  7 propose VALOR       envia direto a um proposer
  8 system              o status de todos os nós
  9 put CHAVE VALOR     grava um valor em uma chave do armazenamento
 10 get CHAVE           lê uma chave
 11 delete CHAVE        apaga uma chave
 12 list [PREFIXO]      lista as chaves que começam com um texto, ou todas
 13 members             quem vota e quem aprende; paxosctl member os muda
    outcome CHAVE       o que houve com um valor enviado com esta chave
    burn CHAVE          garante que ele nunca seja aplicado, se já não foi

Opções:
  --client NOME         qual cliente usar (padrão: qualquer um que responda)
  --proposer NOME       qual proposer (padrão: o que lidera)
  --key CHAVE           chave de idempotência de um send, put ou delete; por padrão uma aleatória.
                        A mesma chave de novo nunca aplica um valor duas vezes.
  --stdin               toma o valor da entrada padrão, como ele é
  --timeout SEGUNDOS    quanto esperar por um resultado (padrão: o do paxosctl)
  --slot N              read: espera pelo slot N e o mostra
  --from N              read: começa no slot N
  --limit N             read, responses, list: mostra no máximo N
  --consistency QUAL    get, list: linearizable (padrão), session, bounded, stale
  --max-age DURAÇÃO     com bounded: a idade máxima (padrão: 1s)
  --session-token TEXTO com session: um token anterior; o menu guarda o da sua última escrita
  --kube                nós no Kubernetes, sejam quais forem os endereços definidos
  --lang en|pt          idioma; por padrão o da localidade, se existir
  --                    o que segue não é opção, nem com hífen

Qual cluster: $PAXOS_ENDPOINTS ("host:porta,http://…") ou o
cluster local em $PAXOS_DATA; senão o Kubernetes, se $PAXOS_CONTEXT está definida; senão
um cluster em execução em ./paxos-data; senão o cluster Kubernetes (veja abaixo), se ele
tem nós; senão as portas de costume deste computador.

O paxosctl dá as respostas, em inglês. As variáveis dele para TLS e usuários valem aqui.

Códigos de saída: 0 certo · 1 erro · 2 uso · 3 não encontrado · 4 conflito (a chave foi
descartada, ou usada para outro valor) · 5 não aplicado, ou indisponível · 6 resultado
desconhecido · 7 sem permissão · 130 interrompido'

sentence monitor.help 'Uso: %s [OPÇÃO…]

Mostra os eventos do protocolo dos nós (/view-logs) como acontecem, cada um uma vez.

  --proposers --acceptors --learners --clients
                        só estes papéis; vários podem ser dados (padrão: todos)
  --interval SEGUNDOS   com --kubectl-logs: entre duas buscas por pods novos (padrão: 1)
  --no-follow           mostra o que há e termina
  --last N              começa com no máximo N eventos passados de cada nó
                        (padrão: 100; 0 para nenhum)
  --verbose             eventos de todo tipo e os estados dos nós. Sem isso:
                        %s
  --kubectl-logs        também os logs dos próprios pods, cada linha marcada; só no Kubernetes
  --kube                nós no Kubernetes, sejam quais forem os endereços definidos
  --lang en|pt          idioma; por padrão o da localidade, se existir

O cluster é escolhido como no paxos-client.sh. O paxosctl logs imprime os eventos, em inglês.

Um evento sobre um só slot termina com o valor dele, se você pode lê-lo e um acceptor
ainda o tem. Sob carga, só os slots mais recentes são consultados.

Os horários são UTC, segundo o relógio de cada nó. Ctrl-C termina.

Códigos de saída: 0 certo · 1 erro · 2 uso · 5 nenhum nó respondeu · 130 interrompido'
sentence monitor.following 'Seguindo os nós; Ctrl-C termina.'

// The texts of the course, the scenes, and the proposer that the user plays, in Brazilian Portuguese.

/** @type {typeof import('./lessons.en.js').default} */
export default {
  'course.take': 'Faça o curso',
  'scene.about': 'Lições curtas sobre consenso. Cada cena roda nestes nós, e depois restaura o cluster.',
  'scene.all': 'Todas as cenas',
  'scene.leave': 'Sair da cena',
  'scene.play': 'Começar',
  'scene.terminal': 'Ou num terminal:',
  'scene.step': 'Passo {n} de {of}',
  'scene.working': 'Aguardando os nós…',
  'scene.next': 'Próximo',
  'scene.try': 'Continuar',
  'scene.right': 'Certo.',
  'scene.wrong': 'Não é bem assim. O próximo passo mostra por quê.',
  'scene.following': 'Próxima cena: {title}',
  'scene.evidence': 'O que os nós registraram',
  'scene.needsRoot': 'Só o root pode executar cenas. Entre em Chaves.',
  'scene.held':
    'Esta cena precisa de um líder, mas os proposers estão suspensos de propósito, como em algumas lições do curso.',
  'scene.heldByGame':
    'Esta cena precisa de um líder, mas “Você é o proposer” suspende os proposers em outra aba. Saia dela primeiro.',
  'scene.release': 'Liberar os proposers',
  'scene.deletes': 'Apagar o disco de um acceptor?',
  'scene.deletesAbout':
    'Esta cena apaga de verdade o diretório de um acceptor. Os outros nós guardam todos os seus dados, e a cena '
    + 'só começa se eles estiverem saudáveis.',
  'scene.delete': 'Apagar e começar',
  'sketch.copy': 'Cópia {n}:',
  'sketch.differ': 'As cópias diferem. Isso nunca pode acontecer.',
  'sketch.quorum': 'um quórum',
  'sketch.other': 'outro quórum',
  'sketch.shared': 'O acceptor do meio está nos dois.',
  'you.warning': 'No jogo, os proposers de verdade ficam suspensos: escritas falham, e leituras podem esperar. '
    + 'Seus valores ficam no log.',
  'you.idle': 'Você não joga há cinco minutos, então este jogo não suspende mais os proposers de verdade.',
  'you.adopts': 'O rival queria outro valor, mas uma promessa informou este. Então ele tem de adotá-lo.',
  'you.again': 'Jogar de novo',
  'you.goal':
    'Faça o seu valor ser escolhido. Obtenha {needed} promessas com Prepare, e depois {needed} votos com Accept.',
  'you.chosen': 'foi escolhido no slot {slot}. Agora tente mudar isso, ou deixe o rival tentar.',
  'you.number': 'Número do ballot',
  'you.ties': 'Um ballot é um número e um nome. Os nomes desempatam em ordem alfabética: 10.rival é menor que 10.you.',
  'you.void': 'não aceito:',
  'you.to': 'Enviar para',
  'you.nobody': 'Selecione pelo menos um acceptor.',
  'you.send': 'Enviar {kind}',
  'you.aboutRival': 'O rival quer outro valor. Deixe-o jogar entre as suas mensagens.',
  'you.let': 'Deixar o rival enviar {kind}',
  'you.nextSlot': 'Próximo slot',
  'you.split': 'Escolher entre dois valores',
  'you.choice': 'Você e o rival conseguiram um voto cada. Você preparou um ballot maior, e as promessas informam '
    + 'os dois votos. Qual valor você deve propor?',
  'you.propose': 'Propor {value}',
  'you.wrongChoice':
    'Recusado. Um proposer só vê as suas promessas: com os votos dos outros acceptors, {higher} pode ter sido '
    + 'escolhido. Já {lower} não foi, senão o ballot {ballot} teria de adotá-lo. Use o valor com o maior ballot.',
  'you.moves': 'Lances',
  'you.you': 'Você',
  'you.rival': 'O rival',
  'you.move.hold': 'Os proposers estão suspensos',
  'you.move.prepare': '{who}: Prepare, ballot {ballot}',
  'you.move.accept': '{who}: Accept, ballot {ballot}',
  'you.hold': '{node} não lidera.',
  'you.prepare': '{node} promete, e não tem voto neste slot.',
  'you.reports': '{node} promete, e informa o seu voto do ballot {ballot}:',
  'you.accept': '{node} aceita.',
  'you.refuses': '{node} recusa.',
  'you.silent': '{node} não responde.',
  'rule.keep-promise': 'Um acceptor recusa ballots abaixo da sua promessa. Prepare um maior.',
  'rule.prepare-first':
    'Accept exige um quórum de promessas para o seu ballot. Envie Prepare, com um maior se o seu foi superado.',
  'rule.value-rule': 'Se as promessas informam votos, proponha o valor de maior ballot: ele pode ter sido escolhido.',
  'rule.one-value': 'Um ballot propõe só um valor por slot. Para outro, prepare um ballot maior.',
};

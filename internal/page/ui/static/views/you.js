// The scene "you": the user is a proposer, against a rival. The acceptors judge every move.
import { utf8 } from '../lib/bytes.js';
import { cluster, nodesOf } from '../lib/feed.js';
import {
  ballotOf, chosenValue, freeNumber, granted, holdProposers, reported, reportedVotes, rivalMessage, send, splitVote,
} from '../lib/hand.js';
import { html, useEffect, useState } from '../lib/html.js';
import { count, t, term } from '../lib/i18n.js';
import { nameOf } from '../lib/labels.js';
import { useAction } from '../lib/load.js';
import { useStore } from '../lib/store.js';
import { Command, Status } from '../parts/basics.js';
import { Chip } from '../parts/boxes.js';
import { Failure } from '../parts/failure.js';
import { Picture } from '../parts/picture.js';

/** @typedef {import('../lib/hand.js').Message} Message */
/** @typedef {import('../lib/hand.js').Move} Move */
/** @typedef {import('../lib/hand.js').Reply} Reply */

/** @param {{value?: string | null}} props */
const Word = ({ value }) => typeof value === 'string' && html` <${Chip} name=${nameOf(utf8(value))} />`;

/** @param {{move: Move, reply: Reply}} props */
function Answer({ move, reply }) {
  const { node, status, answer: { detail = '' } } = reply;
  if (status !== 200) {
    const rule = /^[a-z-]+(?=: )/.exec(detail)?.[0] ?? '';
    const lesson = term('rule', rule);
    return html`<${Status} tone="bad">${t(status ? 'you.refuses' : 'you.silent', { node })}<//>${' '}
      ${lesson !== rule && html`<b data-rule=${rule}>${lesson}</b> `}
      <bdi lang="en" class="soft">(${lesson === rule ? detail : detail.slice(rule.length + 2)})</bdi>`;
  }
  const vote = reported(move, reply);
  const text = t(`you.${move.kind === 'prepare' && vote ? 'reports' : move.kind}`,
    { node, ballot: vote?.ballot });
  return html`<${Status} tone="good">${text}<//><${Word} value=${vote?.value} />`;
}

/** @param {{moves: Move[]}} props */
const Moves = ({ moves }) => html`<section class="card moves" tabindex="0" aria-label=${t('you.moves')}>
  <ol reversed aria-live="polite">${moves.map((move, i) => html`<li key=${i}>
    <h2>${t(`you.move.${move.kind}`, { who: t(`you.${move.who}`), ballot: move.ballot })}
      ${move.slot && `, slot ${move.slot}`}
      ${move.kind === 'accept' && (granted(move).length ? html`<${Word} value=${move.value} />`
        : html` <small>${t('you.void')} <s><bdi>${nameOf(utf8(move.value ?? '')).word}</bdi></s></small>`)}</h2>
    ${move.isAdopted && html`<p><b>${t('you.adopts')}</b></p>`}
    ${move.replies.map((reply) => html`<p><${Answer} move=${move} reply=${reply} /></p>
      ${reply.command && html`<${Command} line=${reply.command} />`}`)}
  </li>`).reverse()}</ol>
</section>`;

/** @param {{busy?: boolean, onMove: (message: Message, acceptors: string[]) => void}} props */
function MoveForm({ busy, onMove }) {
  const [number] = useState(freeNumber);
  const [nobody, setNobody] = useState(false);
  /** @param {SubmitEvent} event */
  const submit = (event) => {
    event.preventDefault();
    const fields = new FormData(/** @type {HTMLFormElement} */ (event.currentTarget), event.submitter);
    const acceptors = fields.getAll('to').map(String);
    setNobody(acceptors.length === 0);
    const kind = fields.get('kind') === 'accept' ? 'accept' : 'prepare';
    const ballot = ballotOf('you', Number(fields.get('ballot')));
    if (acceptors.length) onMove({ who: 'you', kind, ballot, value: String(fields.get('value')) }, acceptors);
  };
  return html`<form onSubmit=${submit}>
    <div class="pair">
      <label>${t('you.number')}<input name="ballot" type="number" min="1" max="2000000000" required
        defaultValue=${number} /></label>
      <label>${t('key.value')}<input name="value" required maxlength="200" autocomplete="off"
        defaultValue="blue" /></label>
    </div>
    <p><small>${t('you.ties')}</small></p>
    <fieldset class="row"><legend>${t('you.to')}</legend>${nodesOf('acceptor').map(({ node }) => html`
      <label key=${node}><input type="checkbox" name="to" value=${node} defaultChecked />${node}</label>`)}</fieldset>
    ${nobody && html`<p class="notice warn" role="alert">${t('you.nobody')}</p>`}
    <div class="actions">
      ${['Prepare', 'Accept'].map((kind) => html`<button class="primary" name="kind" value=${kind.toLowerCase()}
        disabled=${busy}>${t('you.send', { kind })}</button>`)}
    </div>
  </form>`;
}

/**
 * Asks which of two reported values to propose. Both buttons send a real Accept.
 * @param {{prepare: Move, last: Move, busy?: boolean, onMove: (message: Message, acceptors: string[]) => void}} props
 */
function Choice({ prepare, last, busy, onMove }) {
  const [lower, higher] = reportedVotes(prepare);
  /** @param {string} value */
  const propose = (value) =>
    onMove({ who: 'you', kind: 'accept', ballot: prepare.ballot, value }, granted(prepare).map((r) => r.node));
  return html`<div class="sketch">${[lower, higher].map(({ ballot, value }) =>
      html`<p><${Word} value=${value} />${t('phase.playing', { ballot })}</p>`)}</div>
    <div class="actions">${[lower, higher].map(({ value }) =>
      html`<button disabled=${busy} onClick=${() => propose(value ?? '')}>${t('you.propose', { value })}</button>`)}
    </div>
    ${breaksValueRule(last) && html`<p class="notice warn" role="alert">
      ${t('you.wrongChoice', { lower: lower.value, higher: higher.value, ballot: higher.ballot })}</p>`}`;
}

/** @param {Move} move */
const breaksValueRule = (move) => move.replies.every((r) => r.answer.detail?.startsWith('value-rule'));

/**
 * Returns the nodes of the game's picture: the players in place of the proposers.
 * @param {Move[]} moves
 * @returns {NodeState[]}
 */
const castOf = (moves) => [
  ...['you', 'rival'].map((node) => {
    const ballot = moves.findLast((m) => m.who === node && m.kind !== 'hold' && granted(m).length)?.ballot;
    const role = /** @type {Role} */ ('proposer');
    return { node, role, next: '0', phase: ballot ? 'playing' : 'waiting', ballot };
  }),
  ...nodesOf('acceptor'),
  ...nodesOf('learner'),
];

/** A forgotten game must not keep the cluster from writing. */
const idleMillis = 5 * 60 * 1000;

/** @param {{heading: unknown}} props */
export function Game({ heading }) {
  const [isIdle, setIdle] = useState(false);
  if (!isIdle) return html`<${Round} heading=${heading} onIdle=${() => setIdle(true)} />`;
  return html`<section class="card step">${heading}<p role="status">${t('you.idle')}</p>
    <button class="primary" onClick=${() => setIdle(false)}>${t('you.again')}</button></section>`;
}

/** @param {{heading: unknown, onIdle: () => void}} props */
function Round({ heading, onIdle }) {
  const needed = useStore(cluster).diagnosis?.quorum.needed ?? 2;
  const action = useAction();
  const [moves, setMoves] = useState(/** @type {Move[]} */ ([]));
  const [slot, setSlot] = useState(/** @type {string | undefined} */ (undefined)); // the first answer tells it
  const [question, setQuestion] = useState(/** @type {Move | undefined} */ (undefined)); // ends a split vote
  useEffect(() => {
    const { held, release } = holdProposers();
    action.run(async () => setMoves([await held]));
    return release;
  }, []);
  useEffect(() => {
    const timer = setTimeout(onIdle, idleMillis);
    return () => clearTimeout(timer);
  }, [moves]);
  /** @type {(message: Message, acceptors: string[]) => Promise<Move>} */
  const makeMove = async (message, acceptors) => {
    const move = await send(message, acceptors);
    setSlot(move.slot);
    setMoves((earlier) => [...earlier, move]);
    if (!breaksValueRule(move)) setQuestion(undefined);
    return move;
  };
  /** @type {(message: Omit<Message, 'slot'>, acceptors: string[]) => unknown} */
  const play = (message, acceptors) => action.run(() => makeMove({ ...message, slot }, acceptors));
  const split = () => action.run(async () => {
    /** @type {Move | undefined} */
    let last;
    for (const [message, acceptors] of splitVote(moves, needed)) {
      last = await makeMove({ ...message, slot: last?.slot ?? slot }, acceptors);
      if (granted(last).length < acceptors.length) return; // the list of moves says why
    }
    if (last && reportedVotes(last).length === 2) setQuestion(last);
  });
  const round = moves.filter((m) => m.kind !== 'hold' && m.slot === slot);
  const chosen = chosenValue(round, needed);
  const isTaken = round.some((m) => m.replies.some((r) => reported(m, r)?.value === null)); // by a node's value
  const rival = rivalMessage(round, round.some((m) => m.who === 'you' && m.value === 'red') ? 'green' : 'red', needed);
  const rivalQuorum = nodesOf('acceptor').filter((n) => !n.away).slice(-needed).map((n) => n.node);
  return html`<div class="stage game">
    <section class="card step" data-step=${chosen === undefined ? 'open' : 'chosen'}>
      ${heading}
      <p role="status">${chosen === undefined ? t(question ? 'you.choice' : 'you.goal', { needed })
        : html`<${Word} value=${chosen} /> ${t('you.chosen', { slot: count(slot ?? 0) })}`}</p>
      <${Failure} error=${action.error} />
      ${question && html`<${Choice} prepare=${question} last=${moves.at(-1)} busy=${action.busy} onMove=${play} />`}
      ${!question && moves.length > 0 && html`<${MoveForm} busy=${action.busy} onMove=${play} />
        <p class="soft">${t('you.aboutRival')}</p>
        <div class="actions">
          <button disabled=${action.busy} onClick=${() => play(rival, rivalQuorum)}>
            ${t('you.let', { kind: rival.kind === 'accept' ? 'Accept' : 'Prepare' })}</button>
          ${round.length === 0 && html`<button disabled=${action.busy} onClick=${split}>${t('you.split')}</button>`}
          ${(chosen !== undefined || isTaken) && html`<button onClick=${() => setSlot(String(Number(slot) + 1))}>
            ${t('you.nextSlot')}</button>`}
        </div>`}
    </section>
    <${Picture} cast=${castOf(moves)} slot=${Number(slot ?? 0)} inert />
    <${Moves} moves=${moves} />
  </div>`;
}

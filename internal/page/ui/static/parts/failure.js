// What went wrong with a request, and what the user can do about it.
import { outcome, Problem, staleReads } from '../lib/api.js';
import { cluster, isHeld } from '../lib/feed.js';
import { html, useState } from '../lib/html.js';
import { duration, t, term } from '../lib/i18n.js';
import { useAction } from '../lib/load.js';
import { clock, useStore } from '../lib/store.js';

/** @typedef {import('../vendor/preact.js').ComponentChildren} Children */

/** Links to the diagnosis. A hold is deliberate, so it is explained instead. */
export function Remedy() {
  useStore(cluster);
  return isHeld() ? html`<span>${t('cluster.held')}</span>` : html`<a href="#/health">${t('failure.health')}</a>`;
}

/**
 * Offers to look up or cancel a write whose outcome is unknown.
 * @param {{idempotencyKey: string}} props
 */
function Unknown({ idempotencyKey }) {
  const action = useAction();
  const [status, setStatus] = useState('');
  /** @param {'GET' | 'DELETE'} method */
  const ask = (method) => action.run(async () => setStatus(await outcome(idempotencyKey, method)));
  if (status && status !== 'not-seen') return html`<p class="notice warn" role="alert">${term('outcome', status)}</p>`;
  return html`<div class="notice bad" role="alert">
    <strong>${t('failure.unknown')}</strong>
    <p>${t(action.error ? 'outcome.silent' : status ? 'outcome.not-seen' : 'outcome.about')}
      ${' '}<${Remedy} /></p>
    <div class="actions">
      <button type="button" disabled=${action.busy} onClick=${() => ask('GET')}>${t('outcome.ask')}</button>
      <button type="button" disabled=${action.busy} onClick=${() => ask('DELETE')}>${t('outcome.cancel')}</button>
    </div>
  </div>`;
}

/**
 * Says in the user's language why a request was refused. The API's own words are folded away, unless the page has no
 * text for them.
 * @param {{problem: Problem}} props
 */
function Reason({ problem: { kind, message, hint, answering, needed } }) {
  const original = html`<p lang="en"><bdi>${message}</bdi>. ${hint}</p>`;
  const text = term('refusal', kind);
  if (text === kind) return original;
  return html`<p>${text} ${needed && t('refusal.count', { answering: answering ?? 0, needed })}</p>
    <details><summary>${t('refusal.original')}</summary>${original}</details>`;
}

/** @param {{error: unknown, children?: Children}} props */
export function Failure({ error, children }) {
  if (!error) return null;
  const problem = error instanceof Problem ? error : new Problem(0, {});
  if (problem.unknownWrite) {
    return html`<${Unknown} key=${problem.unknownWrite} idempotencyKey=${problem.unknownWrite} />`;
  }
  return html`<div class="notice bad" role="alert">
    <strong>${t(problem.kind === 'permission-denied' ? 'failure.denied' : 'failure.title')}</strong>
    ${problem.kind ? html`<${Reason} problem=${problem} />` : html`<p>${t('failure.silent')}</p>`}
    <div class="actions">${children}${problem.status > 500 && html`<${Remedy} />`}</div>
  </div>`;
}

/** @param {{time: number}} props */
export const Age = ({ time }) => html`<b>${t('old.age', { age: duration(useStore(clock) - time) })}</b>`;

/**
 * Shows the result of useLoad: a failure, that it is loading, or the data. Old data is grey, below its age.
 * @template T
 * @param {import('../lib/load.js').Loaded<T>} state
 * @param {(data: T) => Children} show
 */
export function loaded({ data, time = 0, error }, show) {
  const lacksQuorum = error instanceof Problem && ['no-quorum', 'not-applied-yet'].includes(error.kind);
  return html`<${Failure} error=${error}>
      ${lacksQuorum && html`<button onClick=${() => staleReads.set(true)}>${t('stale.offer')}</button>`}
    <//>
    ${data && error && html`<p><${Age} time=${time} /></p>`}
    ${data ? html`<div class="loaded ${error ? 'old' : ''}">${show(data)}</div>`
      : !error && html`<p class="empty" role="status">${t('loading')}</p>`}`;
}

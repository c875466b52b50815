// The earlier versions of a key: each can be opened, compared with another, and restored.
import { textOf } from '../lib/bytes.js';
import { html, useMemo, useState } from '../lib/html.js';
import { count, t } from '../lib/i18n.js';
import { authors, change, history, keyOf, valueOf } from '../lib/keys.js';
import { useAction, useLoad } from '../lib/load.js';
import { Confirm, Table } from '../parts/basics.js';
import { Failure, loaded } from '../parts/failure.js';
import { Inline, spelled, Value } from '../parts/text.js';
import { diffWordsWithSpace } from '../vendor/diff.js';

/** How many equal characters are shown on each side of a difference. */
const context = 30;
const maxShownCharacters = 20000;

/**
 * Returns a value from shortly before its first difference to another one.
 * @param {string} bytes
 * @param {string} other
 */
function fromDifference(bytes, other) {
  if (bytes === other) return bytes;
  let same = 0;
  while (same < bytes.length && bytes[same] === other[same]) same++;
  let start = same < 2 * context ? 0 : same - context;
  while (start > 0 && /[\x80-\xbf]/.test(bytes[start])) start--; // not inside a character
  return bytes.slice(start);
}

/** @param {{bytes: string, other: string}} props */
function Excerpt({ bytes, other }) {
  const rest = useMemo(() => fromDifference(bytes, other), [bytes, other]);
  return html`${rest.length < bytes.length && '…'}<${Inline} bytes=${rest} limit=${3 * context} />`;
}

/** @param {{from: string, to: string}} props bytes */
function Difference({ from, to }) {
  const parts = useMemo(() => {
    const [a, b] = [textOf(from), textOf(to)];
    return a === undefined || b === undefined ? undefined : diffWordsWithSpace(a, b, { timeout: 500 });
  }, [from, to]);
  if (from === to) return html`<p class="soft">${t('history.equal')}</p>`;
  const changed = parts?.reduce((sum, part) => sum + (part.added || part.removed ? part.value.length : 0), 0) ?? 0;
  if (!parts || changed > maxShownCharacters) return html`<p class="soft">${t('history.incomparable')}</p>`;
  return html`<pre class="value" tabindex="0" role="group" aria-label=${t('history.compare')}><bdi class="stored">${
    parts.map(({ value, added, removed }) => {
      if (added) return html`<ins>${spelled(value)}</ins>`;
      if (removed) return html`<del>${spelled(value)}</del>`;
      return spelled(value.length > 3 * context ? `${value.slice(0, context)} … ${value.slice(-context)}` : value);
    })}</bdi></pre>`;
}

/** @param {{old: KeyValue, all: KeyValue[], writable: boolean}} props all begins with the present version */
function Version({ old, all, writable }) {
  const action = useAction();
  const [now] = all;
  const [compared, setCompared] = useState(now.version);
  const [asking, setAsking] = useState(false);
  const [refused, setRefused] = useState(false);
  /** @param {boolean} yes */
  const answer = (yes) => {
    setAsking(false);
    if (yes) action.run(async () => setRefused(!await change(keyOf(now), now.mod_revision, valueOf(old))));
  };
  return html`<section class="version">
    <h4>${t('history.version', { n: count(old.version) })}</h4>
    <${Value} bytes=${valueOf(old)} />
    <label class="row">${t('history.compare')}
      <select value=${compared} onChange=${(/** @type {any} */ e) => setCompared(e.currentTarget.value)}>
        ${all.filter((kv) => kv !== old).map((kv) => html`<option value=${kv.version}>
          ${t(kv === now ? 'history.present' : 'history.version', { n: count(kv.version) })}</option>`)}
      </select></label>
    <${Difference} from=${valueOf(old)} to=${valueOf(all.find((kv) => kv.version === compared) ?? now)} />
    ${writable && html`<button disabled=${action.busy} onClick=${() => setAsking(true)}>
      ${t('history.restore')}</button>`}
    ${refused && html`<p class="notice warn" role="alert">${t('history.refused')}</p>`}
    <${Failure} error=${action.error} />
    ${asking && html`<${Confirm} title=${t('history.ask', { n: count(old.version) })} action=${t('history.restore')}
      onAnswer=${answer}>${t('history.about')}<//>`}
  </section>`;
}

/** @param {{kv: KeyValue, writable: boolean}} props */
export function History({ kv, writable }) {
  const [limit, setLimit] = useState(5);
  const [opened, setOpened] = useState(''); // a revision
  const state = useLoad(async (signal) => (
    { ...await history(kv, limit, signal), users: await authors(keyOf(kv), limit + 1, signal) }
  ), [kv.mod_revision, limit]);
  return html`<h3>${t('key.history')}</h3>${loaded(state, ({ versions, compacted, users }) => {
    const hasUsers = versions.some((version) => users.get(version.mod_revision));
    const all = [kv, ...versions];
    const old = versions.find((other) => other.mod_revision === opened);
    return html`<${Table} label=${t('key.history')}
      columns=${[t('key.versionColumn'), t('key.revision'), ...hasUsers ? [t('key.user')] : [], t('key.value')]}>
      ${versions.map((version, newer) => html`<tr>
        <td><button class="quiet" aria-expanded=${version === old}
          onClick=${() => setOpened(version === old ? '' : version.mod_revision)}>
          ${t('history.version', { n: count(version.version) })}</button></td>
        <td>${version.mod_revision}</td>
        ${hasUsers && html`<td>${users.get(version.mod_revision)}</td>`}
        <td class="wrap"><${Excerpt} bytes=${valueOf(version)} other=${valueOf(all[newer])} /></td>
      </tr>`)}
    <//>
    ${compacted ? html`<p class="soft">${t('key.compacted')}</p>`
      : versions.at(-1)?.version !== '1' &&
        html`<button onClick=${() => setLimit(limit + 20)}>${t('key.older')}</button>`}
    ${old && html`<${Version} key=${opened} old=${old} all=${all} writable=${writable} />`}`;
  })}`;
}

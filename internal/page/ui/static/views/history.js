// The earlier versions of a key: each can be opened, compared with another, and restored.
import { html, useEffect, useMemo, useRef, useState } from '../lib/html.js';
import { count, t } from '../lib/i18n.js';
import { authors, change, history, keyOf, valueOf } from '../lib/keys.js';
import { useAction, useLoad } from '../lib/load.js';
import { Confirm, Table } from '../parts/basics.js';
import { Collision, context, Difference } from '../parts/difference.js';
import { Failure, loaded } from '../parts/failure.js';
import { Inline, Value } from '../parts/text.js';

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

/**
 * Asks whether to restore an old version, and restores it unless the key has changed since the user saw it. It must
 * not be a child of History, which loads anew when the key changes.
 * @param {{old: KeyValue, seen: KeyValue, now?: KeyValue, onDone: () => void}} props
 */
export function Restore({ old, seen, now, onDone }) {
  const action = useAction();
  const [state, setState] = useState(/** @type {'asking' | 'sent' | 'refused'} */ ('asking'));
  const notice = useRef(/** @type {HTMLElement | null} */ (null));
  useEffect(() => void notice.current?.scrollIntoView({ block: 'nearest' }), [state, action.error]);
  /** @param {boolean} yes */
  const answer = (yes) => {
    if (!yes) return onDone();
    setState('sent');
    return action.run(async () =>
      (await change(keyOf(seen), seen.mod_revision, valueOf(old)) ? onDone() : setState('refused')));
  };
  if (state === 'asking') {
    return html`<${Confirm} title=${t('history.ask', { n: count(old.version) })} action=${t('history.restore')}
      onAnswer=${answer}>${t('history.about')}<//>`;
  }
  return html`<div ref=${notice}>
    ${action.busy && html`<p class="soft" role="status">${t('history.restoring')}</p>`}
    <${Failure} error=${action.error} />
    ${action.error && html`<button onClick=${onDone}>${t('close')}</button>`}
    ${state === 'refused' && html`<div class="notice warn" role="alert">
      <strong>${t('history.refused')}</strong>
      <${Collision} seen=${seen} now=${now} />
      <button onClick=${onDone}>${t('close')}</button>
    </div>`}
  </div>`;
}

/**
 * @param {{old: KeyValue, all: KeyValue[], onRestore?: (old: KeyValue) => void}} props all begins with the present
 * version
 */
function Version({ old, all, onRestore }) {
  const [now] = all;
  const [compared, setCompared] = useState(now.version);
  return html`<section class="version">
    <h4>${t('history.version', { n: count(old.version) })}</h4>
    <${Value} bytes=${valueOf(old)} />
    <label class="row">${t('history.compare')}
      <select value=${compared} onChange=${(/** @type {any} */ e) => setCompared(e.currentTarget.value)}>
        ${all.filter((kv) => kv !== old).map((kv) => html`<option value=${kv.version}>
          ${t(kv === now ? 'history.present' : 'history.version', { n: count(kv.version) })}</option>`)}
      </select></label>
    <${Difference} from=${valueOf(old)} to=${valueOf(all.find((kv) => kv.version === compared) ?? now)} />
    ${onRestore && html`<button onClick=${() => onRestore(old)}>${t('history.restore')}</button>`}
  </section>`;
}

/** @param {{kv: KeyValue, onRestore?: (old: KeyValue) => void}} props onRestore is absent for a mere reader */
export function History({ kv, onRestore }) {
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
    ${old && html`<${Version} key=${opened} old=${old} all=${all} onRestore=${onRestore} />`}`;
  })}`;
}

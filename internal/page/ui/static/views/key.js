// One key: its value, what can be done with it, and its history.
import { lineEndOf } from '../lib/bytes.js';
import { html, useState } from '../lib/html.js';
import { count, t } from '../lib/i18n.js';
import { authors, change, consulFields, isAnnotation, keyOf, read, valueOf } from '../lib/keys.js';
import { useAction, useLive } from '../lib/load.js';
import { login, mayWrite } from '../lib/login.js';
import { useStore } from '../lib/store.js';
import { Confirm } from '../parts/basics.js';
import { Failure, loaded } from '../parts/failure.js';
import { Inline, maxEditedBytes, Value } from '../parts/text.js';
import { Editor } from './editor.js';
import { History, Restore } from './history.js';

/** @param {{kv: KeyValue, session?: string, onEdit: () => void}} props */
function Actions({ kv, session, onEdit }) {
  const action = useAction();
  const [asked, setAsked] = useState(''); // the revision that the user wants to delete
  const [refused, setRefused] = useState(false);
  const text = kv.value ?? '';
  const editable = !kv.value_base64 && text.length <= maxEditedBytes && lineEndOf(text) !== undefined;
  /** @param {boolean} yes */
  const answer = (yes) => {
    setAsked('');
    if (yes) action.run(async () => setRefused(!await change(keyOf(kv), asked)));
  };
  return html`<div class="actions">
      ${editable && html`<button onClick=${onEdit}>${t('edit')}</button>`}
      <button disabled=${action.busy} onClick=${() => setAsked(kv.mod_revision)}>${t('delete')}</button>
      ${!editable && html`<span class="soft">${t('key.uneditable')}</span>`}
    </div>
    ${refused && html`<p class="notice warn" role="alert">${t('key.notDeleted')}</p>`}
    <${Failure} error=${action.error} />
    ${asked && html`<${Confirm} title=${t('key.delete')} action=${t('delete')} onAnswer=${answer}>
      <${Inline} bytes=${keyOf(kv)} />${session && html`<br />${t('key.deleteHeld')}`}
    <//>`}`;
}

/**
 * @param {string} name
 * @param {AbortSignal} signal
 * @returns {Promise<{kv?: KeyValue, flags?: string, session?: string, user?: string}>}
 */
async function load(name, signal) {
  const kv = isAnnotation(name) ? undefined : await read(name, signal);
  if (!kv) return {};
  const [fields, users] = await Promise.all([consulFields(kv, signal), authors(name, 1, signal)]);
  return { kv, ...fields, user: users.get(kv.mod_revision) };
}

/** @param {{name: string, closed: string}} props */
export function KeyPanel({ name, closed }) {
  const writable = mayWrite(useStore(login), name);
  const [edited, setEdited] = useState(/** @type {KeyValue | null} */ (null));
  const [tooLate, setTooLate] = useState(false);
  const [restoring, setRestoring] = useState(/** @type {{old: KeyValue, seen: KeyValue, id: number} | null} */ (null));
  const state = useLive((signal) => load(name, signal), [name]);
  /** @param {KeyValue | null} kv */
  const edit = (kv, late = false) => {
    setEdited(kv);
    setTooLate(late);
    setRestoring(null);
  };
  return html`<section class="card">
    <header class="row"><h2><${Inline} bytes=${name} limit=${300} /></h2><a class="end" href=${closed}>${t('close')}
      </a></header>
    ${tooLate && html`<p class="notice warn" role="alert">${t('key.tooLate')}</p>`}
    ${restoring && html`<${Restore} key=${restoring.id} old=${restoring.old} seen=${restoring.seen}
      now=${state.data ? state.data.kv : restoring.seen} onDone=${() => setRestoring(null)} />`}
    ${edited ? html`<${Editor} base=${edited} now=${state.data ? state.data.kv : edited}
      onDone=${(/** @type {boolean} */ late) => edit(null, late)} />` : loaded(state, (found) => {
      const { kv, flags, session, user } = found;
      if (!kv) return html`<p class="empty">${t(isAnnotation(name) ? 'key.internal' : 'key.missing')}</p>`;
      /** @param {KeyValue} old */
      const restore = (old) => setRestoring({ old, seen: kv, id: performance.now() });
      return html`<p class="soft">${t('key.facts', { version: count(kv.version), revision: kv.mod_revision })}
          ${user && ` ${t('key.by', { user })}`}
          ${kv.lease && html` <a href="#/leases">${t('key.lease', { id: kv.lease })}</a>`}</p>
        ${(flags || session) && html`<p class="soft">
          ${flags && t('key.flags', { flags })} ${session && t('key.session', { session })}</p>`}
        <${Value} bytes=${valueOf(kv)} />
        ${writable && html`<${Actions} kv=${kv} session=${session} onEdit=${() => edit(kv)} />`}
        ${kv.version !== '1' && html`<${History} kv=${kv} onRestore=${writable ? restore : undefined} />`}`;
    })}
  </section>`;
}

// One key: its value and history, and the forms that create, change and delete it.
import { sleep } from '../lib/api.js';
import { escaped, textOf, utf8 } from '../lib/bytes.js';
import { html, useState } from '../lib/html.js';
import { count, t } from '../lib/i18n.js';
import { change, history, keyOf, read, valueOf } from '../lib/keys.js';
import { onChange, useAction, useLoad } from '../lib/load.js';
import { login, mayWrite } from '../lib/login.js';
import { useStore } from '../lib/store.js';
import { Confirm, Failure, loaded, submitted, Table } from '../parts/basics.js';
import { Inline, Value } from '../parts/text.js';

const maxEditedBytes = 64 << 10;

/** @param {{prefix: string, opened: (key: string) => string}} props */
export function NewKey({ prefix, opened }) {
  const who = useStore(login);
  const action = useAction();
  const [exists, setExists] = useState('');
  if (!who.root && who.permissions.every((p) => p.access === 'read')) {
    return html`<p class="card empty">${t('key.pick')}</p>`;
  }
  /** @param {Record<string, string>} fields */
  const create = (fields) => action.run(async () => {
    const key = utf8(fields.key);
    if (await change(key, '0', utf8(fields.value))) location.assign(opened(key));
    else setExists(key);
  });
  return html`<form class="card" onSubmit=${submitted(create)}>
    <h2>${t('key.new')}</h2>
    <label>${t('key')}<input name="key" required autocomplete="off" defaultValue=${textOf(prefix)} /></label>
    <label>${t('key.value')}<textarea name="value" rows="4" /></label>
    ${exists && html`<p class="notice warn" role="alert">${t('key.exists')} <a href=${opened(exists)}>
      ${t('key.open')}</a></p>`}
    <${Failure} error=${action.error} write />
    <button class="primary" disabled=${action.busy}>${t('key.create')}</button>
  </form>`;
}

/**
 * Edits a key. It saves only over the version that the user has seen.
 * @param {{base: KeyValue, now?: KeyValue, onDone: () => void}} props
 */
function Editor({ base, now, onDone }) {
  const action = useAction();
  const [seen, setSeen] = useState(base.mod_revision);
  const [refused, setRefused] = useState(false);
  const current = now?.mod_revision ?? '0';
  /** @param {Record<string, string>} fields */
  const save = ({ value }) => action.run(async () =>
    (await change(keyOf(base), seen, utf8(value)) ? onDone() : setRefused(true)));
  const accept = () => {
    setSeen(current);
    setRefused(false);
  };
  return html`<form onSubmit=${submitted(save)}>
    <label>${t('key.value')}<textarea name="value" rows="8" defaultValue=${base.value} /></label>
    ${(refused || current !== seen) && !action.busy && html`<div class="notice warn" role="alert">
      <strong>${t('key.conflict')}</strong>
      <p>${now ? html`${t('key.theirs')} <${Inline} bytes=${valueOf(now)} />` : t('key.missing')}</p>
      <button type="button" onClick=${accept}>${t('key.overwrite')}</button>
    </div>`}
    <${Failure} error=${action.error} write />
    <div class="actions">
      <button class="primary" disabled=${action.busy}>${t('save')}</button>
      <button type="button" onClick=${onDone}>${t('cancel')}</button>
    </div>
  </form>`;
}

/** @param {{kv: KeyValue}} props */
function History({ kv }) {
  const [limit, setLimit] = useState(5);
  const state = useLoad((signal) => history(kv, limit, signal), [kv.mod_revision, limit]);
  return html`<h3>${t('key.history')}</h3>${loaded(state, ({ versions, compacted }) => html`
    <${Table} label=${t('key.history')} columns=${[t('key.versionColumn'), t('key.revision'), t('key.value')]}>
      ${versions.map((old) => html`<tr>
        <td>${count(old.version)}</td><td>${old.mod_revision}</td>
        <td class="wrap"><${Inline} bytes=${valueOf(old)} /></td>
      </tr>`)}
    <//>
    ${compacted ? html`<p class="soft">${t('key.compacted')}</p>`
      : versions.at(-1)?.version !== '1' &&
        html`<button onClick=${() => setLimit(limit + 20)}>${t('key.older')}</button>`}`)}`;
}

/** @param {{kv: KeyValue, onEdit: () => void}} props */
function Actions({ kv, onEdit }) {
  const action = useAction();
  const [asked, setAsked] = useState(''); // the revision that the user wants to delete
  const [refused, setRefused] = useState(false);
  // A text area would turn carriage returns into newlines.
  const editable = !kv.value_base64 && (kv.value ?? '').length <= maxEditedBytes && !kv.value?.includes('\r');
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
    <${Failure} error=${action.error} write />
    ${asked && html`<${Confirm} title=${t('key.delete')} action=${t('delete')} onAnswer=${answer}>
      <${Inline} bytes=${keyOf(kv)} />
    <//>`}`;
}

/** @param {{name: string, closed: string}} props */
export function KeyPanel({ name, closed }) {
  const who = useStore(login);
  const [edited, setEdited] = useState(/** @type {KeyValue | null} */ (null));
  const state = useLoad((signal) => read(name, signal), [name],
    (data, signal) => (data.kv ? onChange(`key=${escaped(name)}`)(data, signal) : sleep(1000)));
  return html`<section class="card">
    <header class="row"><h2><${Inline} bytes=${name} limit=${300} /></h2><a class="end" href=${closed}>${t('close')}
      </a></header>
    ${loaded(state, ({ kv }) => {
      if (edited) return html`<${Editor} base=${edited} now=${kv} onDone=${() => setEdited(null)} />`;
      if (!kv) return html`<p class="empty">${t('key.missing')}</p>`;
      return html`<p class="soft">${t('key.facts', { version: count(kv.version), revision: kv.mod_revision })}
          ${kv.lease && html` <a href="#/leases">${t('key.lease', { id: kv.lease })}</a>`}</p>
        <${Value} bytes=${valueOf(kv)} />
        ${mayWrite(who, name) && html`<${Actions} kv=${kv} onEdit=${() => setEdited(kv)} />`}
        ${kv.version !== '1' && html`<${History} kv=${kv} />`}`;
    })}
  </section>`;
}

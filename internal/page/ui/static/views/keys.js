// The Keys view: browsing and searching by prefix.
import { bytesOf, textOf, utf8 } from '../lib/bytes.js';
import { html } from '../lib/html.js';
import { count, t } from '../lib/i18n.js';
import { browse, fromParameter, toParameter } from '../lib/keys.js';
import { useLive } from '../lib/load.js';
import { login } from '../lib/login.js';
import { link } from '../lib/route.js';
import { useStore } from '../lib/store.js';
import { submitted } from '../parts/basics.js';
import { loaded } from '../parts/failure.js';
import { Inline } from '../parts/text.js';
import { NewKey } from './editor.js';
import { KeyPanel } from './key.js';
import { UsagePanel } from './usage.js';

/** @typedef {{prefix: string, start: string, search: string}} Listing */

/**
 * @param {Partial<Listing>} listing
 * @param {string} [key]
 */
const address = ({ prefix = '', start = '', search = '' }, key = '') => link('keys', {
  ...toParameter('prefix', prefix), ...toParameter('start', start), ...toParameter('search', search),
    ...toParameter('key', key),
});

/** @param {{prefix: string}} props */
function Crumbs({ prefix }) {
  const parts = prefix.split(/(?<=\/)/).filter(Boolean);
  return html`<nav class="crumbs" aria-label=${t('keys.prefix')}>
    <a href=${address({})}>${t('keys.all')}</a>
    ${parts.map((part, i) => html`<span aria-hidden="true">›</span>
      <a href=${address({ prefix: parts.slice(0, i + 1).join('') })}><${Inline} bytes=${part} limit=${40} /></a>`)}
  </nav>`;
}

/** @param {{listing: Listing, selected: string}} props */
function KeyList({ listing, selected }) {
  const { prefix, start, search } = listing;
  const state = useLive((signal) => browse(listing, signal), [prefix, start, search]);
  return loaded(state, ({ entries, next, count: total }) => html`
    <p class="soft">${t('keys.count', { n: count(total) })}</p>
    ${entries.length === 0 && html`<p class="empty">${t(search ? 'keys.noMatch' : 'keys.none')}</p>`}
    <ul class="entries">${entries.map(({ key, folder, kv }) => html`<li key=${key}>
      <a href=${folder ? address({ prefix: key }) : address(listing, key)} aria-current=${!folder && key === selected}>
        <span><${Inline} bytes=${key.slice(prefix.length) || key} /></span>
        <small>${folder ? '›' : t('key.version', { n: count(kv.version) })}</small>
      </a>
    </li>`)}</ul>
    <div class="actions">
      ${start && html`<a href=${address({ prefix, search })}>${t('keys.first')}</a>`}
      ${next && html`<a href=${address({ prefix, search, start: next })}>${t('keys.next')}</a>`}
    </div>`);
}

/** @param {{permissions: Permission[]}} props */
const Readable = ({ permissions }) =>
  html`<p class="soft">${t(permissions.length ? 'keys.readable' : 'keys.noRights')}</p>
  <ul class="entries">${permissions.map((p) => {
    const key = bytesOf(p.key, p.key_base64);
    return html`<li><a href=${p.prefix ? address({ prefix: key }) : address({}, key)}><${Inline} bytes=${key} />
      </a></li>`;
  })}</ul>`;

/** @param {{query: URLSearchParams, isHidden: boolean}} props it is hidden while an edit waits for a new login */
export function KeysView({ query, isHidden }) {
  const [prefix, start, search, key] = ['prefix', 'start', 'search', 'key'].map((name) => fromParameter(query, name));
  const { root, permissions } = useStore(login);
  const readable = permissions.filter((p) => p.access !== 'write');
  const limited = !root && prefix === '' && !readable.some((p) => p.prefix && !p.key && !p.key_base64);
  /** @param {Record<string, string>} fields */
  const find = (fields) => location.assign(address({ prefix: utf8(fields.prefix), search: utf8(fields.search) }));
  return html`<div class="columns ${key ? 'detail-first' : ''}" hidden=${isHidden}>
    <section class="card">
      <${Crumbs} prefix=${prefix} />
      <form class="row" key="${prefix} ${search}" onSubmit=${submitted(find)}>
        <input name="prefix" defaultValue=${textOf(prefix)} placeholder=${t('keys.prefix')}
          aria-label=${t('keys.prefix')} />
        <input name="search" type="search" defaultValue=${textOf(search)} placeholder=${t('keys.contains')}
          aria-label=${t('keys.contains')} />
        <button>${t('keys.search')}</button>
      </form>
      ${limited ? html`<${Readable} permissions=${readable} />`
        : html`<${KeyList} listing=${{ prefix, start, search }} selected=${key} />
          <${UsagePanel} prefix=${prefix} />`}
    </section>
    ${key ? html`<${KeyPanel} key=${key} name=${key} closed=${address({ prefix, start, search })} />`
      : html`<${NewKey} key=${prefix} prefix=${prefix}
        opened=${(/** @type {string} */ made) => address({ prefix }, made)} />`}
  </div>`;
}

// The frame of the page: navigation, preferences, banners, and the view that the address names.
import { staleReads } from './lib/api.js';
import { cluster, connect } from './lib/feed.js';
import { keepFocus } from './lib/focus.js';
import { html, render, useEffect } from './lib/html.js';
import { language, t } from './lib/i18n.js';
import { login, resumeLogin, viewKey } from './lib/login.js';
import { leaving, route, unsaved } from './lib/route.js';
import { theme, useStore } from './lib/store.js';
import { FaultBanner, OldBanner } from './parts/banners.js';
import { Confirm } from './parts/basics.js';
import { ClusterView } from './views/cluster.js';
import { CourseView } from './views/course.js';
import { HealthView } from './views/health.js';
import { KeysView } from './views/keys.js';
import { LeasesView, LocksView, ServicesView, ValuesView } from './views/lists.js';
import { LogView } from './views/log.js';
import { Account, LoginForm, LoginNotices } from './views/login.js';
import { ScenesView } from './views/scenes.js';

const views = {
  cluster: ClusterView, log: LogView, health: HealthView, scenes: ScenesView, course: CourseView,
  keys: KeysView, leases: LeasesView, locks: LocksView, services: ServicesView, values: ValuesView,
};

/** @typedef {keyof typeof views} ViewName */

/** @type {ViewName[]} */
const tabs = ['cluster', 'log', 'keys', 'health', 'scenes'];

/**
 * The views below the tab Keys. They need a login if the store has users.
 * @type {ViewName[]}
 */
const storeViews = ['keys', 'leases', 'locks', 'services', 'values'];

/** @param {{names: ViewName[], current: ViewName, label: string}} props */
const Tabs = ({ names, current, label }) => html`<nav class="tabs" aria-label=${label}>
  ${names.map((name) => html`<a href="#/${name}" aria-current=${name === current && 'page'}>${t(`nav.${name}`)}</a>`)}
</nav>`;

function Preferences() {
  const dark = useStore(theme) === 'dark';
  const other = language.value === 'en' ? 'pt' : 'en';
  return html`<div class="preferences">
    <${Account} />
    <button class="quiet" lang=${other} onClick=${() => language.set(other)}>
      ${{ en: 'English', pt: 'Português' }[other]}</button>
    <button class="quiet" onClick=${() => theme.set(dark ? 'light' : 'dark')}>
      ${t(dark ? 'theme.light' : 'theme.dark')}</button>
  </div>`;
}

/** Asks before an unsaved edit is dropped. */
function Leaving() {
  const leave = useStore(leaving);
  /** @param {boolean} yes */
  const answer = (yes) => {
    leaving.set(null);
    if (!yes) return;
    unsaved.set(false);
    leave?.();
  };
  return leave && html`<${Confirm} title=${t('unsaved')} action=${t('unsaved.drop')} keep=${t('unsaved.keep')}
    onAnswer=${answer}>${t('unsaved.about')}<//>`;
}

function App() {
  const { view, item, query } = useStore(route);
  const { needed } = useStore(login);
  const { nodes, status } = useStore(cluster);
  const name = /** @type {ViewName} */ (Object.hasOwn(views, view) ? view : 'cluster');
  const ofStore = storeViews.includes(name);
  useEffect(() => {
    document.documentElement.lang = language.value;
    document.title = `${t(`nav.${name}`)} · Paxos`;
  }, [name, useStore(language)]);
  const old = useStore(staleReads) && ofStore || status !== 'live';
  const isLocked = ofStore && needed;
  const [isEditing, key] = [useStore(unsaved), useStore(viewKey)];
  return html`<header class="top">
      <a class="brand" href="#/cluster"><img src="static/icon.svg" alt="" width="22" height="22" />Paxos</a>
      <${Tabs} names=${tabs} current=${ofStore ? 'keys' : name} label=${t('nav')} />
      <${Preferences} />
    </header>
    <main class="${old ? 'old' : ''} ${name === 'scenes' && item ? 'wide' : ''}">
      <${OldBanner} ofStore=${ofStore} />
      <${LoginNotices} />
      ${ofStore && html`<header class="headline row">
        <h1>${t('nav.store')}</h1><${Tabs} names=${storeViews} current=${name} label=${t('nav.store')} />
      </header>`}
      ${nodes.length === 0 ? html`<p class="empty" role="status">${t('feed.connecting')}</p>`
        : html`${isLocked && html`<${LoginForm} />`}
          ${(!isLocked || isEditing) &&
            html`<${views[name]} key=${key} item=${item} query=${query} isHidden=${isLocked} />`}`}
    </main>
    <aside class="banners" aria-label=${t('banners')}><${FaultBanner} /></aside>
    <${Leaving} />`;
}

/** @param {string} name */
const applyTheme = (name) => document.documentElement.setAttribute('data-theme', name);
applyTheme(theme.value);
theme.subscribe(applyTheme);

render(html`<${App} />`, document.body);
keepFocus();
resumeLogin();
connect();

// The banners of every view: at the top the age of old data, at the bottom the faults that are on.
import { call, staleReads } from '../lib/api.js';
import { cluster, machineOf } from '../lib/feed.js';
import { html } from '../lib/html.js';
import { duration, listNodes, t, term } from '../lib/i18n.js';
import { useAction } from '../lib/load.js';
import { login } from '../lib/login.js';
import { clock, useStore } from '../lib/store.js';
import { Age, Failure } from './failure.js';

/**
 * Returns the other client services and their pages. It returns none behind a proxy, which may be the only way to them.
 * @param {Place | undefined} place
 */
const otherPages = (place) => (place?.services[place.node] !== location.host ? [] : Object.entries(place.services)
  .filter(([node]) => node !== place.node)
  .map(([node, address]) => ({ node, address: `${location.protocol}//${address}/ui/${location.hash}` })));

/** @param {{ofStore: boolean}} props */
export function OldBanner({ ofStore }) {
  const { status, heard, readable, place } = useStore(cluster);
  const [stale, now] = [useStore(staleReads), useStore(clock)];
  if (status === 'lost' || status === 'connecting' && heard) {
    return html`<div class="notice age ${status === 'lost' ? 'bad' : 'warn'}" role="status">
      ${heard > 0 && html`<${Age} time=${heard} />`}
      <span>${status === 'lost' ? t('feed.lost', { node: place?.node ?? location.host }) : t('feed.connecting')}</span>
      ${otherPages(place).map(({ node, address }) => html`<a href=${address}>${t('feed.other', { node })}</a>`)}
    </div>`;
  }
  return stale && ofStore && html`<div class="notice age warn" role="status">
    <b>${t('stale.title')}</b>
    ${readable > 0 && html`<span>${t('stale.age', { age: duration(now - readable) })}</span>`}
    <button class="quiet" onClick=${() => staleReads.set(false)}>${t('stale.end')}</button>
  </div>`;
}

/**
 * Returns the nodes of a fault, with a machine in place of its four nodes.
 * @param {string[]} nodes
 */
const units = (nodes) => [...Map.groupBy(nodes, (node) => machineOf(node) || node)]
  .flatMap(([name, own]) => (own.length === 4 ? [name] : own));

export function FaultBanner() {
  const { status, place } = useStore(cluster);
  const { root } = useStore(login);
  const heal = useAction();
  const now = useStore(clock);
  if (status !== 'live' || !place?.faults.length) return null;
  const inScene = place.faults.some((f) => f.scene);
  // A node that is paused, then killed, is dead. A user's cut may outlast both.
  const newest = new Map(place.faults.map((f) => [String([f.kind === 'cut' && !f.scene, f.nodes]), f]));
  /** @param {Fault} f */
  const secondsLeft = (f) => Math.max(0, Math.ceil((Date.parse(f.until) - now) / 1000));
  return html`<div class="banner warn">
    ${[...newest.values()].map((f) => html`<p key=${f.id}>
      <span role="status">${term('fault', f.kind, { nodes: listNodes(units(f.nodes)) })}</span>
      ${!f.scene && html` <span class="soft">${t('fault.ends', { seconds: secondsLeft(f) })}</span>`}</p>`)}
    ${inScene && html`<p class="soft">${t('fault.scene')}</p>`}
    ${root && !inScene && html`<button disabled=${heal.busy}
      onClick=${() => heal.run(() => call('ui/api/faults', { method: 'DELETE' }))}>${t('fault.heal')}</button>`}
    <${Failure} error=${heal.error} />
  </div>`;
}

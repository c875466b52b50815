// The banners above every view: a lost connection, and the faults that are on.
import { call } from '../lib/api.js';
import { cluster } from '../lib/feed.js';
import { html } from '../lib/html.js';
import { listNodes, t, term } from '../lib/i18n.js';
import { useAction } from '../lib/load.js';
import { login } from '../lib/login.js';
import { useStore } from '../lib/store.js';
import { Failure } from './basics.js';

export function Banners() {
  const { status, place } = useStore(cluster);
  const { root } = useStore(login);
  const heal = useAction();
  if (status === 'lost') {
    const node = place?.node ?? location.host;
    return html`<div class="banner bad" role="alert"><p>${t('feed.lost', { node })}</p></div>`;
  }
  if (!place?.faults.length) return null;
  const seconds = Math.ceil((Math.max(...place.faults.map((f) => Date.parse(f.until))) - Date.now()) / 1000);
  const inScene = place.faults.some((f) => f.scene);
  const newest = new Map(place.faults.map((f) => [String(f.nodes), f])); // a node that is paused, then killed, is dead
  const text = [...newest.values()].map((f) => `${term('fault', f.kind, { nodes: listNodes(f.nodes) })} `);
  return html`<div class="banner warn">
    <p><span role="status">${text}</span>
      <span class="soft">${inScene ? t('fault.scene') : t('fault.ends', { seconds: Math.max(0, seconds) })}</span></p>
    ${root && !inScene && html`<button disabled=${heal.busy}
      onClick=${() => heal.run(() => call('ui/api/faults', { method: 'DELETE' }))}>${t('fault.heal')}</button>`}
    <${Failure} error=${heal.error} />
  </div>`;
}

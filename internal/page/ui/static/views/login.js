// The login, for a store that has users.
import { Problem, session } from '../lib/api.js';
import { html } from '../lib/html.js';
import { language, t } from '../lib/i18n.js';
import { useAction } from '../lib/load.js';
import { ending, lastUser, logIn, login, logOut } from '../lib/login.js';
import { unlessUnsaved, unsaved } from '../lib/route.js';
import { useStore } from '../lib/store.js';
import { submitted } from '../parts/basics.js';
import { Failure, Remedy } from '../parts/failure.js';

export function LoginForm() {
  const action = useAction();
  return html`<form class="card login" onSubmit=${submitted((f) => action.run(() => logIn(f.name, f.password)))}>
    <h2>${t('login')}</h2>
    <p class="soft">${t('login.about')}</p>
    ${useStore(unsaved) && html`<p class="notice warn" role="alert">
      ${t('login.edit')} ${lastUser && t('login.editOwner', { user: lastUser })}</p>`}
    <label>${t('login.name')}<input name="name" required autocomplete="username" /></label>
    <label>${t('login.password')}<input name="password" type="password" autocomplete="current-password" /></label>
    ${action.error instanceof Problem && action.error.status === 401
      ? html`<p class="notice bad" role="alert">${t('login.wrong')}</p>` : html`<${Failure} error=${action.error} />`}
    <button class="primary" disabled=${action.busy}>${t('login')}</button>
  </form>`;
}

/** Names the user. The page can end only a token of its own: not a certificate, and not the login of a proxy. */
export function Account() {
  const [{ user }, own] = [useStore(login), useStore(session)];
  if (!own.token) return user && html`<span>${t('login.as')} <bdi>${user}</bdi></span>`;
  return html`<button class="quiet" onClick=${() => unlessUnsaved(logOut)}>
    ${t('logout')} <bdi>${own.user}</bdi></button>`;
}

/** Says how the last login has ended, and whether the present one lacks a quorum. */
export function LoginNotices() {
  const [{ user, needed, isUnconfirmed }, last] = [useStore(login), useStore(ending)];
  const time = last?.until && new Date(last.until).toLocaleString(language.value, { timeZoneName: 'short' });
  return html`${last?.kind === 'valid' ? html`<div class="notice of-login bad" role="alert">
      <strong>${t('logout.valid', { time })}</strong>
      <p>${t('logout.validAbout', { user: last.user })}</p>
      <button onClick=${() => ending.set(null)}>${t('close')}</button>
    </div>` : last && needed && html`<p class="notice of-login warn" role="status">
      ${t(`logout.${last.kind}`, last)}</p>`}
    ${user && isUnconfirmed && html`<p class="notice of-login warn" role="status">
      ${t('login.unconfirmed', { user })} <${Remedy} /></p>`}`;
}

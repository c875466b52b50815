// The login, for a store that has users.
import { Problem } from '../lib/api.js';
import { html } from '../lib/html.js';
import { t } from '../lib/i18n.js';
import { useAction } from '../lib/load.js';
import { logIn } from '../lib/login.js';
import { submitted } from '../parts/basics.js';
import { Failure } from '../parts/failure.js';

export function LoginForm() {
  const action = useAction();
  return html`<form class="card login" onSubmit=${submitted((f) => action.run(() => logIn(f.name, f.password)))}>
    <h2>${t('login')}</h2>
    <p class="soft">${t('login.about')}</p>
    <label>${t('login.name')}<input name="name" required autocomplete="username" /></label>
    <label>${t('login.password')}<input name="password" type="password" autocomplete="current-password" /></label>
    ${action.error instanceof Problem && action.error.status === 401
      ? html`<p class="notice bad" role="alert">${t('login.wrong')}</p>` : html`<${Failure} error=${action.error} />`}
    <button class="primary" disabled=${action.busy}>${t('login')}</button>
  </form>`;
}

// A login at a closed cluster, on ten nodes or three machines.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { at, inspect, start } from './cluster.js';

const cluster = await start('--tls');
after(cluster.stop);

test('a closed cluster shows keys only between login and logout, and only the user\'s own', async () => {
  const file = join(cluster.dir, 'ann.password');
  writeFileSync(file, 'correct horse\n');
  await cluster.ctl('user', 'add', 'ann', '--prefix', 'config/', '--new-password-file', file);
  await cluster.ctl('put', 'config/colour', 'teal');
  await cluster.ctl('put', 'salary', 'plenty');
  const address = `${at(6001).replace('http:', 'https:')}/ui/#`;
  // The browser does not know the authority that the cluster has just made.
  const page = await cluster.open(`${address}/cluster`, { ignoreHTTPSErrors: true });
  await page.getByText('3 of 3 acceptors vote').waitFor();
  await page.getByLabel('Password').waitFor();
  assert.doesNotMatch(await page.locator('main').innerText(), /teal|plenty/);
  assert.deepEqual(await inspect(page, 'closed'), []);

  await page.goto(`${address}/keys?key=config/colour`);
  await page.getByRole('heading', { name: 'The store' }).waitFor();
  await page.getByLabel('User').fill('ann');
  await page.getByLabel('Password').fill('wrong');
  await page.keyboard.press('Enter');
  await page.getByText('password is wrong').waitFor();
  await page.getByLabel('Password').fill('correct horse');
  await page.keyboard.press('Enter');
  await page.locator('.value', { hasText: 'teal' }).waitFor();
  await page.getByRole('button', { name: 'Edit' }).click();
  await page.locator('textarea').fill('pink');
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByText('Changed by ann.').waitFor();
  assert.match(await cluster.ctl('get', 'config/colour'), /pink/);

  await page.goto(`${address}/keys?key=salary`);
  await page.getByText('Your user lacks the right').first().waitFor();
  assert.doesNotMatch(await page.locator('main').innerText(), /plenty/);
  await page.goto(`${address}/keys?key=config/colour`);
  await page.locator('.value', { hasText: 'pink' }).waitFor();
  await page.getByRole('button', { name: 'Log out' }).click();
  await page.getByLabel('Password').waitFor();
  assert.doesNotMatch(await page.locator('main').innerText(), /pink/);
  assert.deepEqual(cluster.faults, []);
});

test('under paxosctl ui the page names the certificate\'s user, and offers no logout', async (t) => {
  await cluster.ctl('put', 'motto', 'onward');
  const ui = cluster.launch('ui', '--no-browser');
  t.after(() => ui.kill());
  const page = await cluster.open(`${String((await once(ui.stdout, 'data'))[0]).trim()}#/keys?key=motto`);
  await page.locator('.value', { hasText: 'onward' }).waitFor();
  await page.locator('.preferences', { hasText: 'root' }).waitFor();
  assert.equal(await page.getByRole('button', { name: 'Log out' }).count(), 0);
  assert.deepEqual(await inspect(page, 'certificate'), []);
});

// A real local cluster and a real browser, for the tests and the recording. test/browser sets the variables.
import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { chromium } from 'playwright-core';

/** @typedef {import('playwright-core').Page} Page */

const program = process.env.PAXOSCTL ?? 'paxosctl';
const offset = Number(process.env.PAXOS_PORT_OFFSET ?? 300);
const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

/** Whether the cluster has three machines instead of ten nodes. */
export const onMachines = Boolean(process.env.ON_MACHINES);

/**
 * Returns the id of the nth node of a role.
 * @param {string} role
 * @param {number} n
 */
export const node = (role, n) => (onMachines ? `m${n}-${role}` : `${role}${n}`);

/** @param {number} port as it is without an offset */
export const at = (port) => `http://127.0.0.1:${port + offset}`;

/**
 * Returns the JSON of an answer of the API, and throws unless the status is 200.
 * @param {string} path
 * @param {RequestInit & {port?: number}} [options]
 * @returns {Promise<any>}
 */
export async function api(path, { port = 6002, headers, ...options } = {}) {
  const response = await fetch(at(port) + path, { headers: { Accept: 'application/json', ...headers }, ...options })
    .catch((error) => { throw new Error(`${path}: ${error.cause}`); });
  if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
  return response.json();
}

/**
 * @param {string} key
 * @param {string} body
 */
export const put = (key, body) => api(`/kv/${encodeURIComponent(key)}?timeout=30s`, { method: 'PUT', body });

/**
 * Repeats a check until it no longer throws.
 * @template T
 * @param {() => Promise<T>} check
 */
export async function eventually(check) {
  const end = Date.now() + 60000;
  for (let pause = 40; ; pause = Math.min(1.5 * pause, 300)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
    await sleep(pause);
  }
}

/**
 * Makes the next fault from a page last five minutes. On a busy machine, the usual 30 seconds could end too early.
 * @param {Page} page
 */
export const prolongFault = (page) => page.route('**/ui/api/faults', (route, sent) =>
  route.continue({ postData: { ...sent.postDataJSON(), seconds: 300 } }), { times: 1 });

/**
 * Ends all faults from a page. The banner also vanishes while the feed reconnects, which may swallow a click.
 * @param {Page} page
 */
export async function endFaults(page) {
  let sent = false;
  page.on('request', (request) => { sent ||= request.method() === 'DELETE'; });
  await eventually(async () => {
    if (!sent) await page.getByRole('button', { name: 'End now' }).click({ timeout: 10000 });
    assert.ok(sent, 'the click has sent no request');
  });
  await page.locator('.banner').waitFor({ state: 'detached' });
}

/** The headless shell is Chromium without its windows, and needs much less processor time. */
const findChromium = 'command -v chromium-headless-shell || command -v chromium';

export const launch = () => chromium.launch({
  executablePath: process.env.CHROMIUM ?? execFileSync('sh', ['-c', findChromium]).toString().trim(),
  args: ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update',
    '--host-resolver-rules=MAP paxos.test 127.0.0.1'], // a name for plain HTTP that is not a secure context
});

/**
 * Animation without a GPU takes most of a processor, so only the tests that look at it ask for motion.
 * @type {import('playwright-core').BrowserContextOptions}
 */
const usualWindow = { viewport: { width: 1240, height: 860 }, locale: 'en-US', reducedMotion: 'reduce' };

/**
 * Starts a cluster and Chromium.
 * @param {string[]} flags for paxosctl local up
 */
export async function start(...flags) {
  const dir = mkdtempSync(join(process.env.PAXOS_TEST_DIR ?? tmpdir(), 'paxos-page-'));
  const env = { ...process.env, PAXOS_DATA: dir };
  /** @param {string[]} args */
  const ctl = async (...args) => (await promisify(execFile)(program, args, { env })).stdout;
  await ctl('local', 'up', '-d', '--allow-unsafe-filesystem', '--port-offset', String(offset), '--timeout', '5m',
    ...onMachines ? ['--machines', '3'] : [], ...flags);
  const browser = await launch();
  /**
   * What went wrong in any page: exceptions, violations of the policy, and dialogs that a script opened.
   * @type {string[]}
   */
  const faults = [];
  return {
    dir,
    ctl,
    faults,
    /** @param {string[]} args */
    launch: (...args) => spawn(program, args, { env, stdio: ['ignore', 'pipe', 'ignore'] }),
    /** Waits until all nodes are healthy, and no scene has left a key or a member. */
    whole: () => eventually(async () => {
      /** @type {{health: string}[]} */
      const nodes = JSON.parse(await ctl('local', 'status', '-o', 'json'));
      assert.deepEqual(nodes.map((n) => n.health), Array(onMachines ? 12 : 10).fill('ok'),
        JSON.stringify(nodes.filter((n) => n.health !== 'ok')));
      assert.equal((await api('/kv/scenes/?prefix&count_only')).count, '0');
      assert.equal((await api('/members', { port: 5001 })).configuration.disks.length, 3);
    }),
    /**
     * @param {string} address of a view, or a whole URL
     * @param {import('playwright-core').BrowserContextOptions} [options]
     * @param {Page} [beside] a window whose connections the new one shares
     */
    async open(address, options = {}, beside = undefined) {
      const context = beside?.context() ?? await browser.newContext({ ...usualWindow, ...options });
      const page = await context.newPage();
      if (!beside) page.on('close', () => context.close().catch(() => {})); // the browser may be closing
      page.setDefaultTimeout(60000);
      page.on('pageerror', (error) => faults.push(String(error.stack)));
      page.on('dialog', (dialog) => faults.push(`a dialog: ${dialog.message()}`));
      page.on('console', (line) => line.text().includes('Content Security Policy') && faults.push(line.text()));
      await page.goto(address.startsWith('http') ? address : `${at(6001)}/ui/#/${address}`);
      return page;
    },
    /** Closes the windows of a failed test, which would slow down the next ones. */
    closeWindows: () => Promise.all(browser.contexts().map((context) => context.close())),
    async stop() {
      await browser.close();
      await ctl('local', 'down');
      if (!process.env.PAXOS_TEST_DIR) rmSync(dir, { recursive: true }); // test/browser keeps the logs of a failure
    },
  };
}

/**
 * Saves a picture of a page, if PAXOS_SCREENSHOTS names a directory.
 * @param {Page} page
 * @param {string} name
 */
export async function photograph(page, name) {
  const dir = process.env.PAXOS_SCREENSHOTS;
  if (!dir) return;
  mkdirSync(dir, { recursive: true });
  await page.waitForTimeout(300); // for the labels
  await page.screenshot({ path: join(dir, `${onMachines ? 'machines-' : ''}${name}.png`), fullPage: true });
}

/**
 * Photographs a page. It returns what axe-core finds serious there, and whether the page is wider than its window.
 * @param {Page} page
 * @param {string} name
 * @param {{exclude?: string[], skip?: string[]}} [known] the parts and rules that an earlier inspection has covered
 * @returns {Promise<string[]>}
 */
export async function inspect(page, name, { exclude = [], skip = [] } = {}) {
  await photograph(page, name);
  if (!await page.evaluate(() => 'axe' in window)) await page.evaluate(axe);
  return page.evaluate(async (known) => {
    const checker = /** @type {any} */ (window).axe;
    /** @type {{id: string, impact: string}[]} */
    const all = checker._audit.rules; // getRules omits the impact
    const rules = Object.fromEntries(all
      .filter((rule) => ['minor', 'moderate'].includes(rule.impact) || known.skip.includes(rule.id))
      .map((rule) => [rule.id, { enabled: false }]));
    /** @type {import('axe-core').AxeResults} */
    const { violations } = await checker.run({ exclude: known.exclude },
      { rules, resultTypes: ['violations'], preload: false, selectors: false, iframes: false });
    const found = violations.map((v) => `${v.id}: ${v.nodes[0].html} ${v.nodes[0].failureSummary}`);
    return document.documentElement.scrollWidth > innerWidth ? [...found, 'the page scrolls sideways'] : found;
  }, { exclude, skip });
}

// A real local cluster and a real browser, for the tests and the recording. test/browser sets the variables.
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { chromium } from 'playwright-core';

/** @typedef {import('playwright-core').Page} Page */

const program = process.env.PAXOSCTL ?? 'paxosctl';
const offset = Number(process.env.PAXOS_PORT_OFFSET ?? 300);
const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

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
 * @param {() => Promise<unknown>} check
 */
export async function eventually(check) {
  for (const end = Date.now() + 60000; ; await new Promise((resolve) => setTimeout(resolve, 200))) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

export const launch = () => chromium.launch({
  executablePath: process.env.CHROMIUM ?? execFileSync('sh', ['-c', 'command -v chromium']).toString().trim(),
  args: ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update'],
});

/** Starts ten nodes and Chromium. */
export async function start() {
  const dir = mkdtempSync(join(process.env.PAXOS_TEST_DIR ?? tmpdir(), 'paxos-page-'));
  /** @param {string[]} args */
  const ctl = async (...args) =>
    (await promisify(execFile)(program, args, { env: { ...process.env, PAXOS_DATA: dir } })).stdout;
  await ctl('local', 'up', '-d', '--allow-unsafe-filesystem', '--port-offset', String(offset), '--timeout', '5m');
  const browser = await launch();
  /**
   * What went wrong in any page: exceptions, violations of the policy, and dialogs that a script opened.
   * @type {string[]}
   */
  const faults = [];
  return {
    ctl,
    faults,
    /**
     * @param {string} address of a view, or a whole URL
     * @param {import('playwright-core').BrowserContextOptions} [options]
     */
    async open(address, options = {}) {
      const page = await browser.newPage({ viewport: { width: 1240, height: 860 }, locale: 'en-US', ...options });
      page.setDefaultTimeout(60000);
      page.on('pageerror', (error) => faults.push(String(error.stack)));
      page.on('dialog', (dialog) => faults.push(`a dialog: ${dialog.message()}`));
      page.on('console', (line) => line.text().includes('Content Security Policy') && faults.push(line.text()));
      await page.goto(address.startsWith('http') ? address : `${at(6001)}/ui/#/${address}`);
      return page;
    },
    async stop() {
      await browser.close();
      await ctl('local', 'down');
      rmSync(dir, { recursive: true });
    },
  };
}

/**
 * Returns what axe-core finds serious in a page, and whether the page is wider than its window. If PAXOS_SCREENSHOTS
 * names a directory, it saves a picture there.
 * @param {Page} page
 * @param {string} name
 * @returns {Promise<string[]>}
 */
export async function inspect(page, name) {
  const dir = process.env.PAXOS_SCREENSHOTS;
  if (dir) {
    mkdirSync(dir, { recursive: true });
    await page.screenshot({ path: join(dir, `${name}.png`), fullPage: true });
  }
  if (!await page.evaluate(() => 'axe' in window)) await page.evaluate(axe);
  return page.evaluate(async () => {
    /** @type {import('axe-core').AxeResults} */
    const { violations } = await /** @type {any} */ (window).axe.run({ resultTypes: ['violations'], preload: false });
    const found = violations.filter((v) => v.impact === 'serious' || v.impact === 'critical')
      .map((v) => `${v.id}: ${v.nodes[0].html} ${v.nodes[0].failureSummary}`);
    return document.documentElement.scrollWidth > innerWidth ? [...found, 'the page scrolls sideways'] : found;
  });
}

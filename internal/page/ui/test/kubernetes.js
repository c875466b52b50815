// The browser's part of the drill "the page" in test/e2e. It prints a line when the page shows a healthy cluster, when
// it shows that a node is away, and when the node is back.
import { launch } from './cluster.js';

const [address, node] = process.argv.slice(2);
const browser = await launch();
const page = await browser.newPage({ locale: 'en-US' });
page.setDefaultTimeout(120000);
await page.goto(`${address}#/cluster/${node}`);
await page.getByText('3 of 3 acceptors vote').waitFor();
await page.getByText(`scale deployment ${node} --replicas=0`).waitFor();
console.log(await page.locator('h1').innerText());
await page.locator(`.node.away[data-node=${node}]`).waitFor();
await page.getByText('2 of 3 acceptors vote').waitFor();
console.log(`${node} is away`);
await page.getByText('3 of 3 acceptors vote').waitFor();
await browser.close();
console.log(`${node} is back`);

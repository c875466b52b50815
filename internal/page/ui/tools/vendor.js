// Copies the pinned libraries and their licences from node_modules to static/vendor. It also copies the course, because
// go:embed cannot reach docs/.
// With --check it only reports the files that differ.
import { readFileSync, writeFileSync } from 'node:fs';

const root = new URL('../', import.meta.url);

/** @param {string} path */
const read = (path) => readFileSync(new URL(path, root), 'utf8');

/** @param {string} path */
const module = (path) =>
  read(`node_modules/${path}`)
    .replace(/\n?\/\/# sourceMappingURL=.*/, '')
    .replace('from"preact"', 'from"./preact.js"'); // an import map would be an inline script

/** @param {string} name */
function licence(name) {
  const { version } = JSON.parse(read(`node_modules/${name}/package.json`));
  return `${name} ${version}\n\n${read(`node_modules/${name}/LICENSE`).trim()}\n`;
}

const files = {
  'preact.js': module('preact/dist/preact.module.js'),
  'preact.d.ts': "export * from 'preact';\n",
  'hooks.js': module('preact/hooks/dist/hooks.module.js'),
  'hooks.d.ts': "export * from 'preact/hooks';\n",
  'htm.js': module('htm/dist/htm.module.js'),
  'htm.d.ts': "export { default } from 'htm';\n",
  'uplot.js': `${module('uplot/dist/uPlot.iife.min.js')}export default uPlot;\n`,
  'uplot.d.ts': "export { default } from 'uplot';\n",
  'uplot.css': read('node_modules/uplot/dist/uPlot.min.css'),
  'diff.js': `${module('diff/dist/diff.min.js')}\nexport const { diffWordsWithSpace } = globalThis.Diff;\n`,
  'diff.d.ts': "export { diffWordsWithSpace } from 'diff';\n",
  'marked.js': module('marked/lib/marked.esm.js'),
  'marked.d.ts': "export * from 'marked';\n",
  'course.en.txt': read('../../../docs/guides/course.md'),
  'course.pt.txt': read('../../../docs/guides/course.pt-BR.md'),
  'licences.txt': ['preact', 'htm', 'uplot', 'diff', 'marked'].map(licence).join('\n\n'),
};

for (const [name, content] of Object.entries(files)) {
  if (!process.argv.includes('--check')) {
    writeFileSync(new URL(`static/vendor/${name}`, root), content);
  } else if (read(`static/vendor/${name}`) !== content) {
    console.error(`static/vendor/${name} differs from its source: run npm run vendor`);
    process.exitCode = 1;
  }
}

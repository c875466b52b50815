// The Course view: docs/guides/course.md, or its translation.
import { html } from '../lib/html.js';
import { language, t } from '../lib/i18n.js';
import { useLoad } from '../lib/load.js';
import { Command, Table } from '../parts/basics.js';
import { loaded } from '../parts/failure.js';

/** @typedef {import('../vendor/marked.js').Token} Token */

/**
 * An entry of the table of contents. It scrolls to its heading, because the address's hash selects the view.
 * @param {{text: string}} props
 */
function ContentsLink({ text }) {
  const scroll = (/** @type {Event} */ event) => {
    event.preventDefault();
    [...document.querySelectorAll('.course h2')].find((heading) => heading.textContent === text)?.scrollIntoView();
  };
  return html`<a href="#/course" onClick=${scroll}>${text}</a>`;
}

/**
 * A link of the course. The cluster does not serve the files that it leads to, so this names them.
 * @param {{link: import('../vendor/marked.js').Tokens.Link}} props
 */
function Reference({ link: { href, text, tokens } }) {
  if (href.startsWith('#')) return html`<${ContentsLink} text=${text} />`;
  const path = new URL(href, 'file:///docs/guides/').pathname.slice(1);
  return html`${show(tokens)}${text !== href && text !== path && html` <small>(${path})</small>`}`;
}

/** @type {(tokens: Token[]) => unknown[]} */
const show = (tokens) => /** @type {import('../vendor/marked.js').MarkedToken[]} */ (tokens).map((token) => {
  switch (token.type) {
    case 'heading': return html`<${`h${token.depth}`}>${show(token.tokens)}<//>`;
    case 'paragraph': return html`<p>${show(token.tokens)}</p>`;
    case 'strong': case 'em': return html`<${token.type}>${show(token.tokens)}<//>`;
    case 'codespan': return html`<code>${token.text}</code>`;
    case 'link': return html`<${Reference} link=${token} />`;
    case 'list': return html`<ul>${token.items.map((item) => html`<li>${show(item.tokens)}</li>`)}</ul>`;
    case 'code':
      return token.lang === 'text' ? html`<pre>${token.text}</pre>` : html`<${Command} line=${token.text} />`;
    case 'table':
      return html`<${Table} label=${token.header[0].text} columns=${token.header.map((c) => show(c.tokens))}>
        ${token.rows.map((row) => html`<tr>${row.map((c) => html`<td class="wrap">${show(c.tokens)}</td>`)}</tr>`)}
      <//>`;
    case 'text': return token.tokens ? show(token.tokens) : token.text;
    default: return token.raw;
  }
});

/** @param {AbortSignal} signal */
async function loadCourse(signal) {
  const { lexer } = await import('../vendor/marked.js'); // only this view needs it
  const response = await fetch(`static/vendor/course.${language.value}.txt`, { signal });
  if (!response.ok) throw new Error(`load the course: status ${response.status}`);
  return lexer(await response.text()).filter(({ raw }) => !/^\[.*\]\(course\./.test(raw)); // the other language
}

export const CourseView = () => loaded(useLoad(loadCourse, [language.value]), (tokens) =>
  html`<article class="card course">${show(tokens)}</article>`);

/** The course opens in its own tab, because the student watches the cluster while reading. */
export const CourseLink = () => html`<a href="#/course" target="_blank">${t('course.take')}</a>`;

// A chart of the feed's samples, with the same numbers as text.
import { html, useEffect, useRef } from '../lib/html.js';
import { count, language, t } from '../lib/i18n.js';
import { colour } from '../lib/shapes.js';
import { theme, useStore } from '../lib/store.js';
import uPlot from '../vendor/uplot.js';

/** @typedef {{field: Exclude<keyof Sample, 'time'>, label: string}} Series */

const height = 170;
const pens = [{ name: 'two', dash: [] }, { name: 'one', dash: [6, 4] }, { name: 'good', dash: [2, 3] }];

/**
 * Returns the range of the time axis: all samples, and at least a minute.
 * @param {ArrayLike<number>} times
 * @returns {[number, number]}
 */
function lastMinutes(times) {
  const last = times[times.length - 1] ?? Date.now() / 1000;
  return [Math.min(times[0] ?? last, last - 60), last];
}

/**
 * @param {HTMLElement} parent
 * @param {Series[]} series
 */
function plot(parent, series) {
  const font = `12px ${getComputedStyle(parent).fontFamily}`;
  const axis = { font, stroke: colour('soft'), grid: { stroke: colour('line'), width: 1 }, ticks: { show: false } };
  /** @param {number} seconds */
  const clock = (seconds) => new Date(1000 * seconds).toLocaleTimeString(language.value, { hour12: false });
  return new uPlot({
    width: parent.clientWidth,
    height,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { show: false },
    scales: {
      x: { range: ({ data: [times] }) => lastMinutes(times) },
      y: { range: (_, __, most) => [0, 1.15 * (most || 1)] },
    },
    axes: [
      { ...axis, size: 28, space: 90, grid: { show: false }, values: (_, ticks) => ticks.map(clock) },
      { ...axis, size: 56, values: (_, ticks) => ticks.map((n) => count(n, 2)) },
    ],
    series: [{}, ...series.map((_, i) => ({ stroke: colour(pens[i].name), dash: pens[i].dash, width: 2,
      points: { show: true, size: 3 } }))],
  }, [[]], parent);
}

/** @param {{title: string, samples: Sample[], series: Series[]}} props */
export function Chart({ title, samples, series }) {
  const parent = useRef(/** @type {HTMLElement | null} */ (null));
  const chart = useRef(/** @type {uPlot | null} */ (null));
  const colours = useStore(theme);
  useEffect(() => {
    const element = /** @type {HTMLElement} */ (parent.current);
    const made = plot(element, series);
    const observer = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height }));
    observer.observe(element);
    chart.current = made;
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, [colours]);
  useEffect(() => {
    const columns = series.map(({ field }) => samples.map((s) => s[field]));
    chart.current?.setData([samples.map((s) => s.time / 1000), ...columns]);
  }, [samples, colours]);
  return html`<section class="card">
    <h2>${title}</h2>
    <div class="chart" ref=${parent} aria-hidden="true" />
    <dl class="series">${series.map(({ field, label }, i) => {
      const values = samples.map((s) => s[field]).filter((n) => n !== null);
      const peak = t('chart.peak', { n: count(Math.max(0, ...values), 1) });
      return html`<div>
        <dt><svg width="22" height="6" aria-hidden="true">
          <line x2="22" y1="3" y2="3" class="arrow ${pens[i].name}" stroke-dasharray=${pens[i].dash.join(' ')} />
        </svg> ${label}</dt>
        <dd>${values.length === 0 ? '–' : html`${count(values[values.length - 1], 1)} <small>${peak}</small>`}</dd>
      </div>`;
    })}</dl>
  </section>`;
}

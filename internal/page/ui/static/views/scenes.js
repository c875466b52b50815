// The Scenes view: the list, and the player, which shows the steps that the client service streams.
import { call, stream } from '../lib/api.js';
import { cluster, isHeld } from '../lib/feed.js';
import { replaySlot } from '../lib/frame.js';
import { isGameOn, releaseProposers } from '../lib/hand.js';
import { html, useEffect, useMemo, useRef, useState } from '../lib/html.js';
import { language, t } from '../lib/i18n.js';
import { remember } from '../lib/labels.js';
import { useAction, useLoad } from '../lib/load.js';
import { login } from '../lib/login.js';
import { clock, useStore } from '../lib/store.js';
import { story } from '../lib/story.js';
import { Command, Confirm, Status } from '../parts/basics.js';
import { Failure, loaded } from '../parts/failure.js';
import { Diagram } from '../parts/diagram.js';
import { Picture } from '../parts/picture.js';
import { Sketch } from '../parts/sketch.js';
import { CourseLink } from './course.js';
import { Game } from './you.js';

/** @param {Bilingual} text */
const say = (text) => text[language.value];

/** @param {Step | undefined} step */
const isLast = (step) => step?.kind === 'done' || step?.kind === 'failed';

/**
 * Plays a scene while the component lives. Closing the stream makes the scene restore the cluster.
 * @param {Scene} scene
 */
function useSteps(scene) {
  const [state, setState] = useState(/** @type {{steps: Step[], error?: unknown}} */ ({ steps: [] }));
  useEffect(() => {
    const stop = new AbortController();
    (async () => {
      /** @type {Step[]} */
      let steps = [];
      try {
        for await (const { data } of stream(`ui/api/scenes/${scene.name}?confirm`,
          { method: 'POST', signal: stop.signal })) {
          steps = [...steps, JSON.parse(data)];
          remember(steps.at(-1)?.labels ?? []);
          setState({ steps });
        }
        if (!isLast(steps.at(-1))) throw new Error('the stream ended early');
      } catch (error) {
        setState({ steps, error });
      }
    })();
    return () => stop.abort();
  }, []);
  return state;
}

/** @param {{step: Step, onNext: () => void}} props */
function Question({ step, onNext }) {
  const [guess, setGuess] = useState(-1);
  return html`<div class="actions options">
      ${step.options?.map((option, i) =>
        html`<button aria-pressed=${i === guess} onClick=${() => setGuess(i)}>${say(option)}</button>`)}
    </div>
    <div class="actions">
      <button class=${guess < 0 ? '' : 'primary'} onClick=${onNext}>${t('scene.try')}</button>
      <span role="status">${guess >= 0 && html`<${Status} tone=${guess === step.answer ? 'good' : 'warn'}>
        ${t(guess === step.answer ? 'scene.right' : 'scene.wrong')}<//>`}</span>
    </div>`;
}

/** @param {{scene: Scene, following?: Scene, heading: unknown}} props */
function Player({ scene, following, heading }) {
  const { steps, error } = useSteps(scene);
  const [passed, setPassed] = useState(0);
  const [drawn, setDrawn] = useState(false);
  let index = passed;
  while (steps[index]?.kind === 'do' && steps[index + 1]) index++; // its command has had its effect
  const step = steps[index];
  const replay = useMemo(() => {
    const beats = story(step?.events ?? []);
    return step?.before && beats.length ? { before: step.before, beats } : undefined;
  }, [step]);
  // The live picture keeps to the slot of the story. The newest one may be that of the scene's own lease.
  const slot = useRef(0);
  if (replay || isLast(step)) slot.current = replay ? replaySlot(replay) : 0;
  const sentence = useRef(/** @type {HTMLElement | null} */ (null));
  useEffect(() => sentence.current?.focus({ preventScroll: true }), [step]);
  const action = useAction();
  const next = () => action.busy || action.run(async () => {
    if (step.waits) await call('ui/api/next', { method: 'POST' });
    setPassed(index + 1);
  });
  const { hides, counts } = step ?? steps.at(-1) ?? {};
  return html`<div class="stage">
      <section class="card step" data-step=${step?.kind}>
        ${heading}
        ${step && html`<p><span class="tag">${t('scene.step', { n: step.number, of: step.of })}</span></p>`}
        ${step ? html`<p class="sentence" tabindex="-1" ref=${sentence}>${say(step.text)}</p>`
          : !error && html`<p class="sentence soft" role="status">${t('scene.working')}</p>`}
        <${Sketch} hides=${step?.hides} />
        ${step?.command && html`<${Command} line=${step.command} />`}
        <${Failure} error=${error ?? action.error} />
        ${step?.kind === 'ask' && html`<${Question} key=${index} step=${step} onNext=${next} />`}
        <div class="actions">
          ${step?.kind === 'say' && html`<button class="primary" onClick=${next}>${t('scene.next')}</button>`}
          ${replay && html`<button class="quiet" aria-expanded=${drawn} onClick=${() => setDrawn(!drawn)}>
            ${t('diagram')}</button>`}
          ${step?.kind === 'done' && following && html`<a class="button primary" href="#/scenes/${following.name}">
            ${t('scene.following', { title: say(following.title) })}</a>`}
        </div>
      </section>
      <${Picture} replay=${replay} slot=${slot.current} hides=${hides} counts=${counts} inert />
    </div>
    ${replay && drawn &&
      html`<section class="card"><h2>${t('scene.evidence')}</h2><${Diagram} beats=${replay.beats} /></section>`}`;
}

/** Says why a scene cannot begin while the proposers are held. A game would hold them again, so it must be left. */
function Held() {
  const action = useAction();
  useStore(clock); // another tab may end its game
  if (isGameOn()) return html`<p class="notice warn" role="status">${t('scene.heldByGame')}</p>`;
  return html`<p class="notice warn" role="status">${t('scene.held')}</p>
    <${Failure} error=${action.error} />
    <div class="actions"><button class="primary" disabled=${action.busy} onClick=${() => action.run(releaseProposers)}>
      ${t('scene.release')}</button></div>`;
}

/** @param {{scene: Scene, following?: Scene}} props */
function Stage({ scene, following }) {
  useStore(cluster);
  const { root } = useStore(login);
  const [state, setState] = useState(/** @type {'ready' | 'asking' | 'playing'} */ ('ready'));
  const lacks = scene.obstacle ? say(scene.obstacle) : !root && t('scene.needsRoot');
  const heading = html`<header>
    <a href="#/scenes"><small>← ${t(state === 'playing' ? 'scene.leave' : 'scene.all')}</small></a>
    <h1>${say(scene.title)}</h1>
  </header>`;
  if (state === 'playing') {
    return html`<${scene.interactive ? Game : Player} scene=${scene} following=${following} heading=${heading} />`;
  }
  return html`<div class="stage">
      <section class="card step">
        ${heading}
        <p class="sentence">${say(scene.about)}</p>
        ${scene.interactive && html`<p class="soft">${t('you.warning')}</p>`}
        ${lacks ? html`<p class="notice warn">${lacks}</p>`
          : isHeld() && !scene.interactive ? html`<${Held} />` : html`<div class="actions">
          <button class="primary" onClick=${() => setState(scene.deletes ? 'asking' : 'playing')}>
            ${t('scene.play')}</button>
          ${!scene.interactive &&
            html`<span class="soft">${t('scene.terminal')} <code>paxosctl scene ${scene.name}</code></span>`}
        </div>`}
      </section>
      <${Picture} slot=${0} inert />
    </div>
    ${state === 'asking' && html`<${Confirm} title=${t('scene.deletes')} action=${t('scene.delete')}
      onAnswer=${(/** @type {boolean} */ yes) => setState(yes ? 'playing' : 'ready')}>${t('scene.deletesAbout')}<//>`}`;
}

/** @param {{item: string}} props */
export function ScenesView({ item }) {
  const state = useLoad((signal) => call('ui/api/scenes', { signal }), []);
  return loaded(state, (/** @type {{scenes: Scene[]}} */ { scenes }) => {
    const at = scenes.findIndex((s) => s.name === item);
    const following = scenes.slice(at + 1).find((s) => !s.obstacle);
    if (at >= 0) return html`<${Stage} key=${item} scene=${scenes[at]} following=${following} />`;
    return html`<header class="headline"><h1>${t('nav.scenes')}</h1>
        <p class="soft">${t('scene.about')} <${CourseLink} /></p></header>
      <ol class="scenes">${scenes.map((s, i) => html`<li><a class="card" href="#/scenes/${s.name}">
        <span class="number" aria-hidden="true">${i + 1}</span>
        <h2>${say(s.title)}</h2>
        <p class="soft">${say(s.about)}</p>
        ${s.obstacle && html`<p class="notice warn">${say(s.obstacle)}</p>`}
      </a></li>`)}</ol>`;
  });
}

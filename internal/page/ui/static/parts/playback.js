// The position in a replay, and the buttons that move it.
import { html, useEffect, useState } from '../lib/html.js';
import { count, t } from '../lib/i18n.js';
import { preference, useStore } from '../lib/store.js';

/** @typedef {import('../lib/frame.js').Replay} Replay */
/** @typedef {ReturnType<typeof usePlayback>} Playback */

const beatMillis = 1600;
const speeds = ['0.5', '1', '2'];
const speed = preference('paxos-speed', speeds, '1');

/** played counts the beats that have begun. arrived is set when the last one has played to its end. */
const beginning = { played: 0, playing: true, arrived: false };

/**
 * Plays the beats of a replay one after another.
 * @param {Replay | undefined} replay
 * @param {() => void} [onEnd] is called when the last beat has played to its end
 */
export function usePlayback(replay, onEnd) {
  const [state, setState] = useState({ replay, ...beginning });
  const { played, playing, arrived } = state.replay === replay ? state : beginning;
  const total = replay?.beats.length ?? 0;
  const millis = beatMillis / Number(useStore(speed));
  /** @type {(to: number, play: boolean) => void} */
  const move = (to, play) =>
    setState({ replay, played: Math.max(0, Math.min(total, to)), playing: play, arrived: to > total });
  useEffect(() => {
    if (!replay || !playing) return undefined;
    const timer = setTimeout(() => {
      move(played + 1, played < total);
      if (played === total) onEnd?.();
    }, played ? millis : millis / 2);
    return () => clearTimeout(timer);
  }, [replay, played, playing, millis]);
  return { played, playing, arrived, total, millis, move };
}

/** @param {{playback: Playback, onEnd?: () => void}} props */
export function Controls({ playback: { played, playing, total, move }, onEnd }) {
  const atEnd = played === total;
  return html`<div class="row playback" role="group" aria-label=${t('replay.again')}>
    <button onClick=${() => move(atEnd && !playing ? 0 : played, !playing)}>
      ${t(playing ? 'log.pause' : atEnd ? 'replay.again' : 'replay.resume')}</button>
    <button disabled=${played === 0} onClick=${() => move(played - 1, false)}>${t('log.back')}</button>
    <button disabled=${atEnd} onClick=${() => move(played + 1, false)}>${t('log.step')}</button>
    <select aria-label=${t('replay.speed')} value=${speed.value}
      onChange=${(/** @type {any} */ e) => speed.set(e.currentTarget.value)}>
      ${speeds.map((factor) => html`<option value=${factor}>${count(factor, 1)} ×</option>`)}
    </select>
    <span class="tag">${t('replay', { step: played, steps: total })}</span>
    ${onEnd && html`<button class="quiet end" onClick=${onEnd}>${t('log.resume')}</button>`}
  </div>`;
}

// The shape and the colour of each kind of message. A request is hollow, and its answer is filled.

const diamond = 'M0-6.5 6.5 0 0 6.5-6.5 0Z';
const circle = 'M-5 0a5 5 0 1 0 10 0a5 5 0 1 0-10 0Z';
const square = 'M-4.5-4.5h9v9h-9Z';
const triangle = 'M0-6 6 5H-6Z';
const cross = 'M-5-5 5 5M5-5-5 5';

/** @type {Record<string, {path: string, filled: boolean, colour: string}>} */
export const shapes = {
  propose: { path: square, filled: false, colour: 'user' },
  prepare: { path: diamond, filled: false, colour: 'one' },
  promise: { path: diamond, filled: true, colour: 'one' },
  accept: { path: circle, filled: false, colour: 'two' },
  accepted: { path: circle, filled: true, colour: 'two' },
  learn: { path: triangle, filled: true, colour: 'good' },
  'catch-up': { path: triangle, filled: false, colour: 'good' },
  notify: { path: square, filled: true, colour: 'user' },
  nack: { path: cross, filled: false, colour: 'bad' },
  refused: { path: cross, filled: false, colour: 'bad' },
  chosen: { path: 'M-6 0-2 4 6-5-2 4Z', filled: false, colour: 'two' },
  applied: { path: 'M-6 0-2 4 6-5-2 4Z', filled: false, colour: 'good' },
  heartbeat: { path: 'M-2 0a2 2 0 1 0 4 0a2 2 0 1 0-4 0Z', filled: true, colour: 'one' },
};

/**
 * Returns the present value of one of the style sheet's colours, for a canvas.
 * @param {string} name
 */
export const colour = (name) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`);

// Actions on many jobs, which take many requests. The card shows their progress. A reload ends such
// an action, so its progress is also stored in sessionStorage, and the card then reports the rest.
import { Refusal } from "./confirm.js";
import { html } from "./html.js";
import { number, plural, shown } from "./text.js";
import { withStorage } from "./token.js";

/** @typedef {import("./main.js").App} App */

/**
 * The jobs that an action works on: those of a group, or else the dead jobs of the queue.
 * @typedef {{queue:string, group?:string}} Subject
 */

/**
 * `verb` is the past participle of the action, such as "deleted".
 * @typedef {Subject & {verb:string, total:number, done:number, isInterrupted?:boolean}} Progress
 */

const storageKey = `drystone.unfinished ${new URL("..", import.meta.url).pathname}`;

/** @type {(a:Subject, b:Subject)=>boolean} */
const sameSubject = (a, b) => a.queue === b.queue && a.group === b.group;

/** @type {Progress[]} */
const stored = withStorage((storage) => JSON.parse(storage.getItem(storageKey) || "")) || [];

/** The actions that are running, and those that a reload has interrupted. @type {Progress[]} */
let unfinished = stored.map((progress) => ({ ...progress, isInterrupted: true }));

const store = () =>
  withStorage((storage) => storage.setItem(storageKey, JSON.stringify(unfinished)));

/** @param {Subject} subject */
function forget(subject) {
  unfinished = unfinished.filter((progress) => !sameSubject(progress, subject));
  store();
}

/** Reports whether this page is working on these jobs. @param {Subject} subject */
export const isRunning = (subject) =>
  unfinished.some((progress) => sameSubject(progress, subject) && !progress.isInterrupted);

/**
 * Runs an action to its end, and returns its outcome for the user.
 * @param {App} app
 * @param {Subject & {verb:string, total:number}} action
 * @param {AsyncIterable<number>} batches yields the number of jobs of each request, and throws a
 *   Refusal if it has to stop
 */
export async function runBatches(app, action, batches) {
  const { source } = app;
  const progress = { ...action, done: 0 };
  forget(action);
  unfinished.push(progress);
  store();
  app.draw();
  try {
    for await (const count of batches) {
      progress.done += count;
      store();
      if (app.source !== source) throw new Refusal("The page has left the cluster.");
    }
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return `Stopped with ${formatCount(progress)}. ${error.message} Press the button again for the rest.`;
  } finally {
    forget(action);
  }
  const { verb, total, done } = progress;
  const outcome = `${verb[0].toUpperCase()}${verb.slice(1)} ${plural(done, "job")}.`;
  if (done > total)
    return `${outcome} Of these, ${number(done - total)} had arrived at the last moment.`;
  return done < total ? `${outcome} Other clients had taken ${number(total - done)}.` : outcome;
}

/** @param {Progress} progress */
const formatCount = ({ verb, total, done }) =>
  `${number(done)} of ${plural(Math.max(total, done), "job")} ${verb}`;

/** The running and the interrupted actions of a queue. @param {{app:App, queue:string}} p */
export function BatchProgress({ app, queue }) {
  const render = (/** @type {Progress} */ progress) => {
    const { group, total, done, isInterrupted } = progress;
    const subject = group === undefined ? "Dead jobs" : html`Group ${shown(group)}`;
    if (!isInterrupted) {
      return html`<p class="batches">${subject}: ${formatCount(progress)}. Keep this page open.</p>`;
    }
    const dismiss = () => {
      forget(progress);
      app.draw();
    };
    // The request that was in flight during the reload may have taken effect.
    const rest = total > done ? `Up to ${plural(total - done, "job")}` : "Some jobs";
    return html`<div class="batches" role="alert">
      <p>${subject}: <b class="warning">A reload stopped the action with ${formatCount(progress)}.</b>
        ${` ${rest} may be left. Press its button again to finish.`}</p>
      <button type="button" onClick=${dismiss}>Dismiss</button></div>`;
  };
  return unfinished.filter((progress) => progress.queue === queue).map(render);
}

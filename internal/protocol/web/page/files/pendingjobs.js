// The jobs of a queue that wait for parts. Each has an alarm: a delayed copy of the job in NAME.dead,
// which becomes a dead job if the parts do not arrive in time.
import { Refusal } from "./confirm.js";
import { html } from "./html.js";
import { readHead } from "./jobhistory.js";
import { jobList } from "./jobs.js";
import { load } from "./listing.js";
import { pathOf } from "./names.js";
import { refreshMs } from "./queuerows.js";
import { timeSpan } from "./text.js";

/** @typedef {import("./jobs.js").Stack} Stack */

/** An alarm has this suffix if a dead job had its name already. */
const alarmSuffix = /#[a-z\d]{8}$/i;

/** @param {Stack} p */
export const loadPendingCount = ({ app, name }) =>
  load(app, "pending", pathOf("stacks", `${name}.dead`), refreshMs)?.body.delayed || 0;

/** Returns the name of the job to which an alarm belongs. @type {(p:Stack, alarm:string)=>Promise<string>} */
async function readJobName(p, alarm) {
  try {
    return (await readHead(p, alarm)) ? alarm : alarm.replace(alarmSuffix, "");
  } catch (error) {
    if (error instanceof Refusal) return alarm; // Find shows the cause
    throw error;
  }
}

/** @param {import("./jobs.js").Listing & {find:(unique:string)=>void}} p */
export function Pending({ app, name, pages, find }) {
  const showParts = async (/** @type {string} */ alarm) => {
    find(await readJobName({ app, name }, alarm));
    document.querySelector(".find")?.scrollIntoView({ block: "nearest" });
  };
  /** @param {import("./jobs.js").Job & {due_in_ms:number}} job */
  const describe = ({ unique, due_in_ms }) => ({
    facts: [html`<b>${timeSpan(due_in_ms)} left</b>`],
    hasButtons: false,
    buttons:
      unique && html`<button type="button" onClick=${() => showParts(unique)}>Show parts</button>`,
  });
  return html`<p class="none">These jobs wait for parts. When its time is up, a job becomes a dead job.</p>
    ${jobList({ app, name: `${name}.dead`, pages }, "delayed", describe)}`;
}

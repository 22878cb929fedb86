// Looks a unique name up in all queues, since the steps of a pipeline usually share one name.
import { readNow } from "./confirm.js";
import { html } from "./html.js";
import { describeState, FindForm } from "./jobfind.js";
import { readHistory } from "./jobhistory.js";
import { JobHistory } from "./jobruns.js";
import { loaded, rowsOf } from "./listing.js";
import { encodeName } from "./names.js";
import { linkedPosition, linkedQueue, linkToQueue } from "./queuelink.js";
import { loadScan, maxPageRows } from "./scan.js";
import { plural, shown } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {{name:string, history:import("./jobhistory.js").History}} Match */
/** @typedef {{matches:Match[], searched:number, isCut:boolean}} Search */

const maxQueues = 300; // each costs three reads
const maxMatches = 30; // each may cost as many reads as it has runs
const concurrency = 6;

/** The jobs that have run come first, in the order of their last runs. @param {Match} match */
const rankOf = ({ history }) => history.runs.at(-1)?.revision ?? Number.MAX_SAFE_INTEGER;

/** @type {(app:App, prefix:string, unique:string, isWanted:()=>boolean, previous?:Search)=>Promise<Search>} */
async function search(app, prefix, unique, isWanted, previous) {
  const { body } = await readNow(
    app,
    `v1/queues?prefix=${encodeName(prefix)}&limit=${maxPageRows}`,
  );
  // Only the stacks of database 0 that are not Redis lists have dead jobs, or unique names.
  const queues = rowsOf({ rows: body.queues }).filter((row) => row.dead !== undefined);
  /** @type {Match[]} */
  const matches = [];
  let searched = 0;
  const end = Math.min(queues.length, maxQueues);
  const searchRest = async () => {
    while (searched < end && matches.length < maxMatches && isWanted()) {
      const { name } = queues[searched++];
      const known = previous?.matches?.find((match) => match.name === name);
      const history = await readHistory({ app, name }, unique, known?.history);
      if (history) matches.push({ name, history });
    }
  };
  await Promise.all(Array.from({ length: concurrency }, searchRest));
  matches.sort((a, b) => rankOf(a) - rankOf(b) || (a.name < b.name ? -1 : 1));
  const hasNextPage = Boolean(body.next) && body.queues.at(-1)?.db === 0;
  return { matches, searched, isCut: searched < queues.length || hasNextPage };
}

/** @param {{app:App, prefix:string, unique:string}} p */
function Matches({ app, prefix, unique }) {
  const reply = loadScan(
    app,
    "job search",
    JSON.stringify([prefix, unique]),
    (isWanted, previous) => search(app, prefix, unique, isWanted, previous),
  );
  const renderMatch = (
    /** @type {Match} */ { name, history },
  ) => html`<div class="found" key=${name}>
    <p><a href=${linkToQueue({ db: 0, name, unique })}>${shown(name)}</a>: ${describeState(unique, history)}</p>
    <${JobHistory} history=${history} /></div>`;
  return loaded(reply, (/** @type {Search} */ { matches, searched, isCut }) => [
    matches.map(renderMatch),
    html`<p class=${isCut ? "why" : "none"}>Found in ${matches.length} of ${plural(searched, "queue")}${prefix && " with this prefix"}.
      ${" "}${isCut ? "The other queues were not searched: enter a longer prefix." : "The whole name must match. A finished job is found only while its name or its history is kept."}</p>`,
  ]);
}

/** @param {{app:App}} p */
export function JobSearch({ app }) {
  const position = linkedPosition();
  const isActive = position.job && !linkedQueue(); // the style sheet hides it beside a card
  const find = (/** @type {string} */ job) => {
    location.hash = linkToQueue(linkedQueue(), { ...linkedPosition(), job });
  };
  return html`<${FindForm} look="job-search" label="Find a job by name in all queues" text=${position.job} find=${find}>
    ${isActive && html`<${Matches} app=${app} prefix=${position.prefix} unique=${position.job} />`}<//>`;
}

// The lesson on membership changes (§6). It needs the model: a real cluster records each removal forever.
import { lingerMs } from "./requests.js";
import { name, names } from "./verdict.js";

/** @typedef {import("./lessonrun.js").Run} Run */

/** Begins a change, and stores the index of its first entry. @type {(l:Run, method:string, path:string, body?:any)=>Promise<void>} */
async function change(l, method, path, body) {
  l.source.edge(lingerMs); // the last client leaves the picture
  l.watch();
  l.memory.index = await l.indexOf(l.call(method, path, body));
}

/** Removes the members that an earlier attempt has added. @param {Run} l */
async function shrink(l) {
  await l.calm();
  for (const id of [...(l.scene.members?.learners || []), ...l.order.slice(3)]) {
    await l.indexOf(l.source.call("DELETE", `v1/members/${id}`));
    await l.calm();
  }
}

/** @type {import("./lessonrun.js").Lesson} */
export const membership = {
  id: "membership",
  title: "Adding and removing a node",
  nodes: 3,
  model: true,
  about: "A new node catches up and gets a vote, and the majority changes.",
  uses: ["leader", "log", "majority", "stack", "term", "no-op", "index"],
  steps: [
    {
      button: "Push two values",
      introduces: ["configuration"],
      client: true,
      say: "The list of a cluster's members is its configuration, and it can change while the cluster runs.",
      run: async (l) => {
        await shrink(l);
        await l.begin();
        Object.assign(l.memory, {
          old: l.scene.voters,
          added: Math.max(...l.source.recording.nodes) + 1,
        });
        l.watch();
        for (const value of ["one", "two"]) l.memory.index = await l.indexOf(l.push(value));
      },
      claims: ({ memory: { old, index } }, { leader }) =>
        leader && {
          text: `${names(old)} are its voters, and any two of them are a majority.`,
          leader: leader.id,
          voters: old,
          nodes: [{ ids: old, entry: { index, committed: true }, top: ["two", "one"] }],
        },
    },
    {
      button: "Add a learner",
      say: "A new node has an empty log, so it joins as a learner, which has no vote.",
      run: (l) => change(l, "POST", "v1/members", { id: l.memory.added }),
      claims: ({ memory: { old, added, index } }, { leader }) =>
        leader && {
          text: `A configuration is a log entry: entry ${index} adds ${name(added)}, and the majority is still two.`,
          leader: leader.id,
          voters: old,
          nodes: [
            { ids: old, entry: { index } },
            { ids: [added], role: "learner", last: 0 },
          ],
        },
    },
    {
      button: "Let it catch up",
      introduces: ["refusal"],
      say: "The learner refuses (−) the newest entry, so the leader sends the log from its beginning.",
      claims: ({ memory: { old, added, index } }, { leader }) =>
        leader && {
          text: `${name(added)} has the same log and the same stack as the voters.`,
          leader: leader.id,
          voters: old,
          nodes: [
            { ids: [added], role: "learner", match: index },
            { ids: [...old, added], entry: { index, committed: true }, top: ["two", "one"] },
          ],
        },
    },
    {
      say: "The learner gets its vote in two stages, because nodes cannot all switch at one instant.",
      button: "Promote the learner",
      run: (l) => change(l, "POST", `v1/members/${l.memory.added}/promote`),
      claims: ({ memory: { old, added, index } }, { leader }) =>
        leader && {
          text: `Entry ${index} is a joint configuration, which needs majorities of both the old and the new voters.`,
          leader: leader.id,
          voters: [...old, added],
          nodes: [{ ids: [...old, added], last: index, entry: { index, committed: false } }],
        },
    },
    {
      say: "Once that entry is committed, a majority of the old voters is no longer enough, so the second stage is safe.",
      button: "Complete the change",
      claims: ({ memory: { old, added, index } }, { leader }) =>
        leader && {
          text: `Entry ${index + 1} is the new configuration: four voters, of which three are a majority.`,
          leader: leader.id,
          voters: [...old, added],
          nodes: [{ ids: [...old, added], entry: { index: index + 1, committed: true } }],
        },
    },
    {
      button: "Kill a follower, and push",
      client: true,
      say: "A node that fails for good remains a voter, because the others cannot tell it from a slow one.",
      run: async (l) => {
        const dead = (l.memory.dead = l.order[1]);
        l.memory.rest = l.scene.voters.filter((id) => id !== dead);
        l.watch();
        await l.fault({ node: dead, do: "kill" });
        l.memory.index = await l.indexOf(l.push("three"));
      },
      claims: ({ memory: { dead, rest, index } }, { leader }) =>
        leader && {
          text: `This commit needed all of ${names(rest)}, and one more failure would stop writes.`,
          leader: leader.id,
          down: [dead],
          voters: [...rest, dead],
          nodes: [{ ids: rest, entry: { index, committed: true }, top: ["three", "two"] }],
        },
    },
    {
      say: "Removing a voter takes the same two entries: a joint configuration, and then the new one.",
      button: "Remove the dead node",
      run: (l) => change(l, "DELETE", `v1/members/${l.memory.dead}`),
      claims: ({ memory: { dead, added, rest, index } }, { leader }) =>
        leader && {
          text: `${name(added)} has replaced ${name(dead)}, and the cluster tolerates one failure again.`,
          leader: leader.id,
          voters: rest,
          nodes: [{ ids: rest, entry: { index: index + 1, committed: true } }],
        },
    },
  ],
};

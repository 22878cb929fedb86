// The lesson on membership changes (§6). It needs the model: a real cluster records each removal forever.
import { lingerMs } from "./requests.js";
import { name, names } from "./verdict.js";

/** @typedef {import("./lessonrun.js").Run} Run */

/** Begins a change, and stores the index of its first entry. @type {(l:Run, method:string, path:string, body?:any)=>Promise<void>} */
async function change(l, method, path, body) {
  l.source.edge(lingerMs); // the last client leaves the picture
  l.watch();
  l.memory.index = await l.indexOf(l.source.call(method, path, body)); // no curl line, which would change a real cluster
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
  id: "membership", title: "Adding and removing a node", nodes: 3, model: true,
  about: "A new node catches up and gets a vote, and the majority changes.",
  steps: [
    {
      say: "Computers wear out, so a cluster must be able to change its members while it runs. The list of members is its configuration. Members that count towards a majority are voters.\nThis lesson always runs on the page's model, because a real cluster never accepts the ID of a removed node again.",
      button: "Push two values",
      run: async (l) => {
        await shrink(l);
        await l.begin();
        Object.assign(l.memory, { old: l.scene.voters, added: Math.max(...l.source.recording.nodes) + 1 });
        l.watch();
        for (const value of ["one", "two"]) l.memory.index = await l.indexOf(l.push(value));
      },
      claims: ({ memory: { old, index } }, { leader }) => leader && {
        text: `${names(old)} are the voters. Any two of them are a majority.`, leader: leader.id, voters: old,
        nodes: [{ ids: old, entry: { index, committed: true }, top: ["two", "one"] }],
      },
    },
    {
      say: "A new node has an empty log. As a voter it would raise the majority at once, but could confirm no new entry until it had all older ones. So it joins as a learner, which gets the log and has no vote.",
      watch: "A configuration is an entry in the log. Each node uses the latest one that it has, committed or not.", button: "Add a learner",
      run: (l) => change(l, "POST", "v1/members", { id: l.memory.added }),
      claims: ({ memory: { old, added, index } }, { leader }) => leader && {
        text: `Entry ${index} makes ${name(added)} a learner. Its log is empty, and the majority is still two of three.`, leader: leader.id, voters: old,
        nodes: [{ ids: old, entry: { index } }, { ids: [added], role: "learner", last: 0 }],
      },
    },
    {
      say: "The learner rejects the newest entry (−), because it lacks those before it. The leader goes back, and sends the log from its beginning. The voters can commit entries all the while.",
      watch: "The learner applies the old entries, and so builds its own stack.", button: "Let it catch up",
      claims: ({ memory: { old, added, index } }, { leader }) => leader && {
        text: `${name(added)} has the same log and the same stack as the voters.`, leader: leader.id, voters: old,
        nodes: [{ ids: [added], role: "learner", match: index }, { ids: [...old, added], entry: { index, committed: true }, top: ["two", "one"] }],
      },
    },
    {
      say: "Now the learner gets a vote. Nodes cannot all switch at the same instant. Going from three voters to five, two old ones (2 of 3) could elect one leader, and the other three (3 of 5) another.\nWith one new voter, as here, the majorities always overlap. But one method makes any change safe: the leader first appends a joint configuration, with both lists. Under it, each commit and each election needs both majorities. This is joint consensus.",
      button: "Promote the learner", run: (l) => change(l, "POST", `v1/members/${l.memory.added}/promote`),
      claims: ({ memory: { old, added, index } }, { leader }) => leader && {
        text: `Entry ${index} is the joint configuration. Its commit needs two of the three old voters, and three of the four new ones.`,
        leader: leader.id, voters: [...old, added], nodes: [{ ids: [...old, added], last: index, entry: { index, committed: false } }],
      },
    },
    {
      say: "Once the joint configuration is committed, no node can be elected by the old voters alone. The leader then appends the new configuration, without the old list.",
      button: "Complete the change",
      claims: ({ memory: { old, added, index } }, { leader }) => leader && {
        text: `Entry ${index + 1} has four voters, and the majority is three. So four nodes tolerate only one failure, as three do.`,
        leader: leader.id, voters: [...old, added], nodes: [{ ids: [...old, added], entry: { index: index + 1, committed: true } }],
      },
    },
    {
      say: "One of the old nodes fails for good. It remains a voter, because the others cannot tell a dead node from a slow one.",
      button: "Kill a follower, and push",
      run: async (l) => {
        const dead = (l.memory.dead = l.order[1]);
        l.memory.rest = l.scene.voters.filter((id) => id !== dead);
        l.watch();
        await l.fault({ node: dead, do: "kill" });
        l.memory.index = await l.indexOf(l.push("three"));
      },
      claims: ({ memory: { dead, rest, index } }, { leader }) => leader && {
        text: `This commit needed all of ${names(rest)}. One more failure would stop writes.`, leader: leader.id, down: [dead], voters: [...rest, dead],
        nodes: [{ ids: rest, entry: { index, committed: true }, top: ["three", "two"] }],
      },
    },
    {
      say: "Removing a voter takes the same two entries: a joint configuration, and then the new one. The dead node need not take part.\nOn a real cluster, the commands are drystone member add, promote and remove.",
      button: "Remove the dead node", run: (l) => change(l, "DELETE", `v1/members/${l.memory.dead}`),
      claims: ({ memory: { dead, added, rest, index } }, { leader }) => leader && {
        text: `${name(added)} has replaced ${name(dead)}. The majority is two of three, and one node may fail again.`, leader: leader.id, voters: rest,
        nodes: [{ ids: rest, entry: { index: index + 1, committed: true } }],
      },
    },
  ],
};

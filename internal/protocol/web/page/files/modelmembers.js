// Membership changes in the model, by the rules of raft/membership.go: learners and joint consensus (§6).

/** @typedef {import("./model.js").Model} Model */
/** @typedef {import("./modelserver.js").Server} Server */
/** @typedef {{voters:number[], next:number[], learners:number[]}} Members next: the new voters of a joint configuration */

/** A configuration is in force as soon as it is in the log. @type {(m:Model, s:Server, upTo?:number)=>Members} */
export const membersOf = (m, s, upTo = Infinity) =>
  s.log.findLast((e) => e.members && e.index <= upTo)?.members || m.state.members;

/** @param {Members} c */
export const votersOf = (c) => [...new Set([...c.voters, ...c.next])];

/** @param {Members} c */
export const everyone = (c) => [...votersOf(c), ...c.learners];

/** The highest number that a majority has reached; if joint, both majorities. @type {(c:Members, reached:(id:number)=>number)=>number} */
export const quorum = (c, reached) =>
  Math.min(
    ...[c.voters, c.next]
      .filter((ids) => ids.length)
      .map((ids) => ids.map(reached).sort((a, b) => b - a)[ids.length >> 1]),
  );

/** A voter may campaign until it knows that its removal is committed. @type {(m:Model, s:Server)=>boolean} */
export const mayCampaign = (m, s) =>
  [membersOf(m, s), membersOf(m, s, s.commit)].some((c) => votersOf(c).includes(s.id));

/** @param {Server} s */
const isPending = (s) => s.log.some((e) => e.members && e.index > s.commit);

/** @type {(m:Model, s:Server, members:Members)=>import("./events.js").Entry} */
function appendConfig(m, s, members) {
  const list = (/** @type {string} */ sign, /** @type {number[]} */ ids) =>
    ids.length ? sign + ids.join(" ") : "";
  return m.append(s, {
    kind: "config",
    members,
    text: `members {${list("", members.voters)}${list(" → ", members.next)}${list(" + ", members.learners)}}`,
  });
}

/**
 * Has a leader begin a change. Returns the index of its first entry, or why it is refused.
 * @type {(m:Model, s:Server, does:"add"|"promote"|"remove", id:number)=>number|string}
 */
export function reconfigure(m, s, does, id) {
  const { voters, next, learners } = membersOf(m, s);
  const without = (/** @type {number[]} */ ids) => ids.filter((other) => other !== id);
  if (!s.log.some((e) => e.term === s.term && e.index <= s.commit))
    return "The leader has not committed an entry of its term yet.";
  if (next.length || isPending(s)) return "An earlier change is not complete.";
  if (does === "add") {
    if (!(id > 0) || m.state.servers.some((x) => x.id === id))
      return "A new node needs an ID that was never used.";
    m.addServer(id, s.base);
    return appendConfig(m, s, { voters, next, learners: [...learners, id] }).index;
  }
  if (does === "promote") {
    if (!learners.includes(id) || s.peers[id].match < s.commit)
      return `n${id} is not a learner that has caught up.`;
    return appendConfig(m, s, {
      voters,
      next: [...voters, id].sort((a, b) => a - b),
      learners: without(learners),
    }).index;
  }
  if (![...voters, ...learners].includes(id) || !without(voters).length)
    return `n${id} is not a member, or is the last voter.`;
  return appendConfig(m, s, {
    voters,
    next: voters.includes(id) ? without(voters) : [],
    learners: without(learners),
  }).index;
}

/**
 * Continues a change after a commit. A real node that was removed learns that from its peers, and takes no
 * further part. The model stops it.
 * @type {(m:Model, s:Server)=>void}
 */
export function completeChange(m, s) {
  if (isPending(s)) return;
  const c = membersOf(m, s);
  if (c.next.length)
    return void appendConfig(m, s, { voters: c.next, next: [], learners: c.learners });
  for (const removed of m.state.servers.filter((x) => x.up && !everyone(c).includes(x.id))) {
    m.show(Object.assign(removed, { up: false, role: "follower", leader: 0, peers: {} }));
  }
}

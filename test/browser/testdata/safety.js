// The safety properties of the Raft paper's Figure 3, checked on scenes. It shares no code with the page.

/** Returns the first property that a scene violates, or "". */
function violation({ nodes }) {
  const known = nodes.filter((n) => n.state.log).map((n) => ({ ...n.state, id: n.id }));
  const at = (s, index) => s.log.find((e) => e.index === index);
  const forgot = (s, index) => index < (s.log[0]?.index ?? s.last + 1); // nodes report only the end of their log
  const has = (s, e) => forgot(s, e.index) || at(s, e.index)?.term === e.term;
  const leaders = known.filter((s) => s.role === "leader");
  for (const a of known) {
    const voters = a.members?.voters || [];
    const onMajority = (holds) => 2 * voters.filter((id) => known.every((s) => s.id !== id || holds(s))).length > voters.length;
    if (a.role === "leader" && !onMajority((s) => s.term >= a.term)) return `n${a.id} leads a term that no majority has reached`;
    if (a.applied > a.commit || a.commit > a.last) return `n${a.id} has applied, committed or stored its entries out of order`;
    for (const e of a.log) {
      const creator = leaders.find((l) => l.term === e.term);
      if (creator && !has(creator, e)) return `n${a.id} has entry ${e.index}, which its leader n${creator.id} lacks`;
      if (e.index > a.commit) continue;
      if (!onMajority((s) => has(s, e))) return `entry ${e.index} is committed on n${a.id}, and stored on no majority`;
      const lacking = leaders.find((l) => l.term >= a.term && !has(l, e));
      if (lacking) return `Leader Completeness: n${lacking.id} lacks entry ${e.index}, which is committed on n${a.id}`;
      if (creator && a.term === e.term && creator.commit < e.index) return `n${a.id} has committed entry ${e.index} before its leader`;
    }
    for (const b of known.filter((s) => s.id > a.id)) {
      if (a.role === "leader" && b.role === "leader" && a.term === b.term) return `Election Safety: n${a.id} and n${b.id} lead`;
      const pairs = a.log.map((e) => [e, at(b, e.index)]).filter(([, other]) => other);
      const common = pairs.findLast(([e, other]) => e.term === other.term)?.[0].index ?? 0;
      const differs = pairs.find(([e, other]) => e.term !== other.term || e.text !== other.text)?.[0].index;
      if (differs <= common) return `Log Matching: n${a.id} and n${b.id} differ at ${differs}`;
      if (differs <= Math.min(a.commit, b.commit)) return `State Machine Safety: n${a.id} and n${b.id} differ at ${differs}`;
    }
  }
  return "";
}

/** Checks every scene of some events. A scene changes only at a node's report, or when an effect has waited 2.5 s for its cause. */
async function play(events) {
  const { Recording } = await import(new URL("page/recording.js", document.baseURI));
  const { sceneAt } = await import(new URL("page/scene.js", document.baseURI));
  const r = new Recording("live");
  for (const e of events.toSorted((a, b) => a.at - b.at)) r.add(e);
  const moments = [...new Set(events.filter((e) => e.kind === "node").flatMap((e) => [e.at, e.at + 2500.001]))].sort((a, b) => a - b);
  const result = { scenes: moments.length, wrong: 0, first: "" };
  const longest = new Map(); // each leader's log, by term
  for (const at of moments) {
    const scene = sceneAt(r, at, 0);
    let why = violation(scene);
    for (const { id, state: s } of scene.nodes.filter((n) => n.state.log && n.state.role === "leader")) {
      if (s.last < longest.get(s.term)) why ||= `Leader Append-Only: the log of n${id} has shrunk`;
      longest.set(s.term, s.last);
    }
    if (!why) continue;
    result.wrong++;
    result.first ||= `${why}: ${JSON.stringify(scene.nodes.map(({ id, life, state: s }) =>
      ({ id, life, age: at - s.at, role: s.role, term: s.term, last: s.last, commit: s.commit, terms: s.log?.slice(-4).map((e) => e.term) })))}`;
  }
  return result;
}

/** The events as nodes would report them whose clocks differ by some ms. */
const skewed = (events, ms) => events.map((e) => ({ ...e, at: e.at + (e.node - 2) * ms }));

/** The events as nodes would report them that are busy, and report their state at most every so many ms. */
function sampled(events, ms) {
  const due = new Map();
  return events.filter((e) => e.kind !== "node" || !e.role || (e.at >= (due.get(e.node) || 0) && due.set(e.node, e.at + ms + e.node)));
}

const report = (at, node, role, term, leader, last) => ({
  kind: "node", at, node, role, term, leader, last, commit: 0, members: { voters: [1, 2, 3] },
  log: Array.from({ length: last }, (_, i) => ({ index: i + 1, term: 1 })),
});

/** A leader dies before it reports its last entry, and restarts in a term whose leader has not reported yet. */
const restartedEarly = () => [
  report(1, 1, "follower", 1, 3, 1), report(2, 2, "follower", 1, 3, 1), report(3, 3, "leader", 1, 3, 1),
  report(10, 1, "follower", 1, 3, 2), { kind: "node", at: 20, node: 3, up: false }, report(30, 3, "follower", 2, 1, 2),
  report(40, 2, "follower", 2, 1, 2), report(50, 1, "leader", 2, 1, 2),
];

/** The first leader reports its election more than a second before the followers report their votes. */
const votedLate = () => [
  report(1, 1, "follower", 0, 0, 0), report(2, 2, "follower", 0, 0, 0), report(3, 3, "follower", 0, 0, 0),
  report(10, 1, "leader", 1, 1, 1), report(1020, 1, "leader", 1, 1, 1), report(1100, 2, "follower", 1, 1, 1),
];

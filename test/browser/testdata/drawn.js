// Reads the page's picture from its elements alone, as the type drawing of pause_test.go.
(() => {
  const all = (selector, below = document) => [...below.querySelectorAll(selector)];
  const text = (selector, below = document) => below.querySelector(selector)?.textContent.trim() || "";
  const numbers = (s) => (s.match(/\d+/g) || []).map(Number);
  const columns = all(".grid thead th").map((th) => numbers(th.textContent)[0]).filter(Boolean);
  const nodes = all("#ring .node").map((g) => {
    const row = all(".grid tbody tr").find((tr) => text("th", tr) === text(".id", g));
    const cells = all("td", row).slice(0, columns.length);
    const among = (...classes) => classes.find((c) => g.classList.contains(c));
    return [numbers(text(".id", g))[0], {
      life: among("up", "down", "paused", "silent"), role: among("leader", "follower", "candidate", "pre_candidate", "learner"),
      term: numbers(text(".term", g))[0], words: text(".role", g), tally: all(".vote", g).map((e) => e.textContent.trim()),
      stack: all(`.machine[data-node="${numbers(text(".id", g))}"] .item`).map((e) => e.textContent),
      match: columns[cells.findIndex((td) => text(".match", td) === "●")],
      log: cells.flatMap((td, i) => all(".key", td).map((e) =>
        ({ index: columns[i], term: Number(text("b", e)), committed: e.classList.contains("done") }))),
    }];
  });
  const marks = all("#ring .cut, #ring .slow").map((g) => [numbers(text("title", g)).join(">"), text("text", g)]);
  const side = document.querySelector("#ring .partition .side");
  const shaded = all("#ring .node").map((g) => side?.isPointInFill(new DOMPoint().matrixTransform(g.transform.baseVal[0].matrix)));
  const separated = nodes.flatMap(([a], i) => nodes.filter((_, j) => shaded[i] !== shaded[j]).map(([b]) => [`${a}>${b}`, "red line"]));
  const isShaded = (e) => !!side?.isPointInFill(new DOMPoint(e.x.baseVal[0].value, e.y.baseVal[0].value));
  const clients = all("#ring .client[data-home]").map((g) =>
    [g.dataset.home, { progress: text(".progress", g), shaded: isShaded(g.querySelector(".who")) }]);
  return {
    clients: Object.fromEntries(clients), legend: text(".lesson .legend"),
    nodes: Object.fromEntries(nodes), columns,
    links: Object.fromEntries([...separated, ...marks]),
    waiting: all("#ring .client line:not(.done)").length > 0,
    head: text(".verdict h1"), rest: text(".verdict p"), green: all(".verdict.good").length > 0,
    text: all(".lesson [aria-live] p").map((p) => p.textContent).join("\n"), proof: text(".lesson .proof"),
  };
})()

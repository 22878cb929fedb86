// Compares the page's check with one that tries every order of a short history. Its operations are
// those of page/register.js, as lists.

globalThis.operation = ([does, value, begin, end]) => ({ does, value, begin, end });

// told is what the check says of a history that it hears as it happens.
globalThis.told = (history) => {
  const register = new Register();
  const moments = history.flatMap((o) => {
    const known = { ...o, end: Infinity };
    const begins = { at: o.begin, order: 0, tell: () => register.tell(known) };
    const ends = { at: o.end, order: 1, tell: () => register.tell(Object.assign(known, { end: o.end })) };
    return [begins, ends].slice(o.does === "write" ? 0 : 1, o.end < Infinity ? 2 : 1);
  });
  for (const m of moments.sort((a, b) => a.at - b.at || a.order - b.order)) {
    const wrong = m.tell();
    if (wrong.length) return wrong;
  }
  return [];
};

// ordered says whether the operations have an order that agrees with their answers and times.
globalThis.ordered = (left, value = null) =>
  left.every((o) => o.end === Infinity) || // what has no answer need not have happened
  left.some((o) => !left.some((other) => other.end < o.begin) && (o.does === "write" || o.value === value) &&
    ordered(left.filter((other) => other !== o), o.value));

// compare draws histories. It returns how many have an order, and one about which the two differ.
globalThis.compare = (histories) => {
  const count = { Good: 0, Bad: 0, Differs: "" };
  const below = (n) => Math.floor(Math.random() * n);
  for (let i = 0; i < histories && !count.Differs; i++) {
    const writes = 1 + below(3);
    const history = Array.from({ length: writes + 1 + below(4) }, (_, n) => {
      const does = n < writes ? "write" : "read";
      const value = does === "write" ? n + 1 : below(writes + 1);
      const begin = below(12);
      const end = does === "write" && below(4) === 0 ? Infinity : begin + below(8);
      return { does, value: value ? String(value) : null, begin, end };
    });
    const good = ordered(history);
    count[good ? "Good" : "Bad"]++;
    if (good !== (told(history).length === 0)) count.Differs = JSON.stringify(history);
  }
  return count;
};

import(new URL("page/register.js", document.baseURI)).then((m) => { globalThis.Register = m.Register; });

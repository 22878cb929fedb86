// Short labels for texts that stand side by side. They leave out what the texts have in common.

/** @type {(a:string, b:string)=>number} */
function commonLength(a, b) {
  let i = 0;
  while (i < a.length && a[i] === b[i]) i++;
  return i;
}

/** @type {(text:string, max:number)=>string} */
export function clip(text, max) {
  const chars = [...text];
  return chars.length > max ? `${chars.slice(0, max - 1).join("")}…` : text;
}

/** Shortens a word, and keeps the place where it differs from the most similar other one. @type {(word:string, others:string[], max:number)=>string} */
export function distinguish(word, others, max) {
  const chars = [...word];
  const same = Math.max(
    0,
    ...others
      .filter((o) => o !== word)
      .map((o) => [...word.slice(0, commonLength(word, o))].length),
  );
  if (chars.length <= max || same < max - 1) return clip(word, max);
  return `…${clip(chars.slice(Math.min(same - 1, chars.length - max + 1)).join(""), max - 1)}`;
}

/** @type {(text:string)=>string[]} */
const wordsOf = (text) => text.match(/(?:"(?:\\.|[^"\\])*"|\S)+/g) || [];

/** Shortens a request. It cuts the name before the value, in which requests usually differ. @type {(text:string, max:number)=>string} */
export function requestLabel(text, max) {
  const [verb, name, value, ...more] = wordsOf(text);
  if (!value || more.length) return clip(text, max);
  return clip(
    `${verb} ${clip(name, Math.max(4, max - verb.length - value.length - 2))} ${value}`,
    max,
  );
}

/**
 * Returns for each entry's text its verb, which may be cut, and its value, or else the words that tell it from the others.
 * @param {string[]} texts
 * @returns {Map<string, [string, string]>}
 */
export function entryLabels(texts) {
  const all = new Map([...new Set(texts)].map((text) => [text, wordsOf(text)]));
  return new Map(
    [...all].map(([text, words]) => {
      const value = words.at(-1) || "";
      const values = [...all.values()]
        .filter((o) => o !== words && o[0] === words[0])
        .map((o) => o.at(-1) || "");
      if (words.length > 1 && value[0] === '"' && !values.includes(value))
        return [text, [words[0], distinguish(value, values, value.length > 10 ? 8 : 10)]];
      let similar = [...all.values()]; // those with the same words so far
      const rest = words
        .map((word, i) => {
          const others = similar.map((o) => o[i] || "").filter((o) => o !== word);
          similar = similar.filter((o) => o[i] === word);
          return { word, others };
        })
        .slice(1);
      const kept = rest.filter((w) => w.others.length).slice(-2);
      if (!kept.length) return [text, [text, ""]];
      return [
        text,
        [
          words[0] || "",
          kept.map((w) => distinguish(w.word, w.others, kept.length > 1 ? 5 : 10)).join(" "),
        ],
      ];
    }),
  );
}

/** Names a configuration, whose text is like "members {1 2 3 + 4}". @param {string} text */
export function configLabel(text) {
  const [voters, learners] = text.split("+").map((part) => part.match(/\d+/g)?.length);
  const now = (/** @type {number} */ n, /** @type {string} */ noun) =>
    `now ${n} ${noun}${n > 1 ? "s" : ""}`; // it stands after the term's number
  return text.includes("→")
    ? "joint"
    : learners
      ? now(learners, "learner")
      : voters
        ? now(voters, "voter")
        : "";
}

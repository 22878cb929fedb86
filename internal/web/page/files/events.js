// What nodes tell, as docs/formats.md has it: one JSON object a line. A live cluster, a recording
// and the model give the same events, so that everything behind this file is the same for all.

/**
 * @typedef {Object} Entry
 * @property {number} index
 * @property {number} term
 * @property {string} kind "command", "noop" or "config"
 * @property {string} [text] what it does, if known
 */

/**
 * @typedef {Object} Peer what a leader knows of another node
 * @property {number} id
 * @property {number} match
 * @property {number} next
 * @property {string} [state]
 * @property {number} [quiet_ms]
 */

/**
 * An event. `at` is in milliseconds, `node` is who tells. The other fields depend on the kind.
 * @typedef {Object} Event
 * @property {number} at
 * @property {number} node
 * @property {string} kind
 * @property {boolean} [up]
 * @property {boolean} [paused]
 * @property {boolean} [polled] the page made it from a status, so it has only role, term and members
 * @property {string} [role]
 * @property {number} [term]
 * @property {number} [vote]
 * @property {number} [leader]
 * @property {number} [commit]
 * @property {number} [applied]
 * @property {number} [durable]
 * @property {number} [first]
 * @property {number} [last]
 * @property {number|{index:number,term:number}} [snapshot]
 * @property {{voters:number[],next?:number[],learners?:number[]}} [members]
 * @property {Entry[]} [log]
 * @property {Peer[]} [peers]
 * @property {Object<string,boolean>} [votes]
 * @property {{waited_ms:number,timeout_ms:number}} [timer]
 * @property {number} [answered] requests, since it started
 * @property {string} [health]
 * @property {string} [reason]
 * @property {number} [to]
 * @property {number} [from]
 * @property {string} [type]
 * @property {string} [text]
 * @property {boolean} [refused]
 * @property {Object<string,any>} [fields]
 * @property {string} [why]
 * @property {string} [rule]
 * @property {number} [ms]
 * @property {number} [entries]
 * @property {number} [index]
 * @property {string} [what]
 * @property {string} [id]
 * @property {string} [operation]
 * @property {string} [name]
 * @property {string} [outcome]
 * @property {string} [code]
 * @property {boolean} [replayed]
 * @property {Object<string,any>} [fault]
 * @property {boolean} [healed]
 * @property {number} [count]
 */

export const format = "drystone events";

/**
 * Reads a recording. Lines that are no events are counted, not fatal: a file may be cut.
 * @param {string} text
 * @returns {{header:any, events:Event[], bad:number}}
 */
export function parse(text) {
  /** @type {Event[]} */
  const events = [];
  let header = null;
  let bad = 0;
  for (const line of text.split("\n")) {
    if (line.trim() === "") continue;
    try {
      const value = JSON.parse(line);
      if (value && value.format === format && !header) header = value;
      else if (value && typeof value.at === "number" && value.kind) events.push(value);
      else bad++;
    } catch {
      bad++;
    }
  }
  return { header, events, bad };
}

/**
 * Reads a recording from a file, which may be compressed.
 * @param {Blob} file
 */
export async function open(file) {
  const head = new Uint8Array(await file.slice(0, 2).arrayBuffer());
  const packed = head[0] === 0x1f && head[1] === 0x8b;
  const stream = packed ? file.stream().pipeThrough(new DecompressionStream("gzip")) : file.stream();
  const { header, events, bad } = parse(await new Response(stream).text());
  if (events.length === 0) {
    throw new Error(
      "This file contains no events. A recording has one JSON object per line; " +
        "the Save button writes one.",
    );
  }
  if (header && header.version > 1) {
    throw new Error(`This recording has version ${header.version}; this page reads version 1.`);
  }
  return { header, events, bad };
}

/**
 * Writes a recording, compressed.
 * @param {{began:number, source:string, nodes:number[], events:Event[]}} r
 * @returns {Promise<Blob>}
 */
export function save(r) {
  const header = { format, version: 1, began: r.began, source: r.source, nodes: r.nodes };
  const lines = [JSON.stringify(header)];
  for (const e of r.events) lines.push(JSON.stringify(e));
  const plain = new Blob([lines.join("\n") + "\n"]).stream();
  return new Response(plain.pipeThrough(new CompressionStream("gzip"))).blob();
}

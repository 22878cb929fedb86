// What nodes tell, as internal/node/events/doc.go has it: one JSON object a line. A live cluster, a recording
// and the model give the same events, so that everything behind this file is the same for all.
import { isEvent } from "./eventshape.js";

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
 * @property {number} [since] the page adds it: when the node took this role, term, vote and leader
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
 * @property {Entry[]} [earlier] committed entries that a lesson still shows, although the node no longer reports them
 * @property {{name:string, size:number, top:string[], index:number}} [stack] from its own state machine, after that index
 * @property {Peer[]} [peers]
 * @property {Object<string,boolean>} [votes]
 * @property {{waited_ms:number,timeout_ms:number}} [timer]
 * @property {number} [answered] requests, since it started
 * @property {string} [health]
 * @property {string} [reason]
 * @property {number[]} [unavailable] the voters that answer this leader, but would not help a write
 * @property {boolean} [lacksAvailability] the page polls, and has no recent list of this leader's available voters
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
 * @property {string} [name_encoding]
 * @property {string} [who] the name of the request's token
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
      const value = JSON.parse(line, (_, field) => field ?? undefined); // null means absent
      if (value && value.format === format && !header) header = value;
      else if (isEvent(value)) events.push(value);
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
  const { bytes, whole } = await unpack(new Uint8Array(await file.arrayBuffer()));
  const encoding =
    bytes[0] === 0xff && bytes[1] === 0xfe
      ? "utf-16le"
      : bytes[0] === 0xfe && bytes[1] === 0xff
        ? "utf-16be"
        : "utf-8";
  const { header, events, bad } = parse(new TextDecoder(encoding).decode(bytes));
  if (events.length === 0) {
    throw new Error(
      whole
        ? "This file contains no events. A recording has one JSON object per line; the Save button writes one."
        : "This recording is unfinished, and has no complete event yet. Stop the command that is writing it, and open it again.",
    );
  }
  if (header && header.version > 1) {
    throw new Error(`This recording has version ${header.version}; this page reads version 1.`);
  }
  return { header, events, bad, whole };
}

/**
 * Decompresses a file if it is gzip. One that is cut off or damaged gives its beginning.
 * @param {Uint8Array<ArrayBuffer>} bytes
 */
async function unpack(bytes) {
  if (bytes[0] !== 0x1f || bytes[1] !== 0x8b) return { bytes, whole: true };
  const { readable, writable } = new DecompressionStream("gzip");
  /** @type {Uint8Array<ArrayBuffer>[]} */
  const pieces = [];
  const read = readable
    .pipeTo(new WritableStream({ write: (piece) => void pieces.push(piece) }))
    .then(
      () => true,
      () => false,
    );
  const writer = writable.getWriter();
  await writer.write(bytes).catch(() => {});
  await new Promise((done) => setTimeout(done)); // an error at the end would discard what has not been read
  await writer.close().catch(() => {});
  const whole = await read;
  return { bytes: new Uint8Array(await new Blob(pieces).arrayBuffer()), whole };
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

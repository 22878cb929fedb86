import assert from "node:assert/strict";

globalThis.document = { baseURI: "http://node.test/base/" };
const { call, endpoints, hasUnknownOutcome } = await import("./api.js");
const { setToken } = await import("./token.js");

let now = 1e12;
Date.now = () => now;
let respond = () => new Response("{}");
let sent = [];
globalThis.fetch = async (url, { headers = {} }) => {
  sent.push({ path: new URL(url).pathname, headers });
  return respond(String(url));
};

/** Makes a call, and returns the paths that it has requested. A + marks the token. */
async function trace(...request) {
  sent = [];
  await call(...request);
  return sent.map(({ path, headers }) => path + (headers.Authorization ? "+" : "")).join(" ");
}

setToken("secret");
assert.equal(await trace("GET", "v1/status"), "/base/livez /base/v1/status+");
assert.equal(await trace("GET", "v1/status"), "/base/v1/status+");
now += 5000;
for (const status of [502, 400]) {
  respond = () => new Response("{}", { status });
  assert.equal(await trace("GET", "v1/status"), "/base/livez");
}

setToken("");
respond = () => new Response("{}");
await trace("DELETE", "v1/kv/k", undefined, { "Idempotency-Key": "k", "If-Match": '"r1"' });
assert.equal(
  sent[0].headers["Content-Type"],
  "application/octet-stream; action=Idempotency-Key+If-Match",
);
assert.equal(sent[0].headers["Drystone-Requires"], "Idempotency-Key+If-Match");
await trace("POST", "http://other.test/v1/stacks/s/push", "a", { "Idempotency-Key": "k" });
assert.equal(sent[0].headers["Drystone-Requires"], undefined);
await trace("GET", "v1/status");
assert.equal(sent[0].headers["Drystone-Requires"], "Content-Type");

// A retry that another node refuses leaves the outcome of the first attempt unknown.
const home = endpoints.current;
endpoints.members.set(2, "http://other.test/");
respond = (url) => {
  if (url.startsWith(home)) throw new TypeError("the node is down");
  if (url.endsWith("/livez")) return new Response("ok");
  return Response.json({ detail: "No leader.", outcome: "not_applied" }, { status: 503 });
};
const refused = await call("PUT", "v1/kv/k", "value", { "Idempotency-Key": "k" });
assert.equal(refused.status, 503);
assert.ok(hasUnknownOutcome(refused));
endpoints.current = home;

respond = () => new Response("{}", { headers: { "Drystone-Bare-Request": "true" } });
await trace("GET", "v1/status");
assert.equal(await trace("PUT", "v1/kv/k", "value"), "");

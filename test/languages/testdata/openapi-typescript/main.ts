// Pushes, reserves and acknowledges jobs with the types that openapi-typescript has generated.
// No request sets a field that has a default.
import createClient from "openapi-fetch";
import type { components, paths } from "./generated.js";

declare const process: { argv: string[] };

// This fails to compile if any kind of step requires a field other than these.
type Mandatory = "do" | "stack" | "stacks" | "key" | "name" | "value" | "lease" | "unique";
type MandatoryFields<T> = T extends unknown
  ? { [K in keyof T]-?: {} extends Pick<T, K> ? never : K }[keyof T]
  : never;
type OnlyMandatory<Fields extends Mandatory> = Fields;
export type StepFields = OnlyMandatory<MandatoryFields<components["schemas"]["Step"]>>;

function dataOf<T>(reply: { data?: T; error?: unknown }): T {
  if (reply.data === undefined) throw new Error(JSON.stringify(reply.error));
  return reply.data;
}

const client = createClient<paths>({ baseUrl: process.argv[2] });
const params = { path: { name: "jobs" } };

dataOf(await client.POST("/v1/stacks/{name}/push", { params, body: { values: ["first"] } }));
dataOf(await client.POST("/v1/txn", { body: { then: [{ do: "push", stack: "jobs", value: "second" }] } }));
for (let i = 0; i < 2; i++) {
  const [job] = dataOf(await client.POST("/v1/reserve", { body: { stacks: ["jobs"] } })).items;
  console.log("reserved", job.value);
  dataOf(await client.POST("/v1/stacks/{name}/ack", { params, body: { lease: job.lease } }));
}

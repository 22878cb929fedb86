import fs from "node:fs";

const tls = { ca: fs.readFileSync("ca.pem") };
export const connection = {
  name: "drystone",
  sentinels: process.env.NODES.split(",").map((node) => node.split(":")).map(([host, port]) => ({ host, port: +port })),
  password: process.env.TOKEN, tls, sentinelTLS: tls, enableTLSForSentinelMode: true,
};

// Builds the package into dist/.
//
// The background thread is bundled into a string. A program's bundler would not know about a file
// that only `new Worker` loads, and would leave it behind.
import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { buildSync } from "esbuild";

process.chdir(fileURLToPath(new URL("..", import.meta.url)));
rmSync("dist", { recursive: true, force: true });

const compiler = new URL("bin/tsc", import.meta.resolve("@typescript/native/package.json"));
execFileSync(process.execPath, [fileURLToPath(compiler), "-p", "tsconfig.build.json"], {
  stdio: "inherit",
});

const [thread] = buildSync({
  entryPoints: ["src/background/main.ts"],
  bundle: true,
  platform: "node",
  write: false,
}).outputFiles;
writeFileSync("dist/threadsource.js", `export const source = ${JSON.stringify(thread?.text)};\n`);

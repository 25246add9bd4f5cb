// Tests `--explain` with real runs on this machine, and exits with 0 only if it was right often
// enough. `npm run -s explain:selftest -- plants|equal|pauses` runs one part; the default is all.

import path from "node:path";
import { DataDir } from "../../bench/system/data-dir.ts";
import { checkEqualVersions, checkPlants } from "./differences.ts";
import { checkPauses } from "./pauses.ts";

const PARTS = new Map([
  ["pauses", checkPauses],
  ["plants", checkPlants],
  ["equal", checkEqualVersions],
]);

const names = process.argv.length > 2 ? process.argv.slice(2) : [...PARTS.keys()];
if (!names.every((name) => PARTS.has(name))) {
  process.stderr.write(`usage: [${[...PARTS.keys()].join("] [")}]\n`);
  process.exit(64);
}
const interrupt = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => interrupt.abort());
const dataDir = new DataDir(path.join(import.meta.dirname, "../../results"));
try {
  for (const name of names) {
    if (!(await PARTS.get(name)!(dataDir, interrupt.signal))) process.exitCode = 1;
  }
} catch (error) {
  if (!interrupt.signal.aborted) throw error;
  process.exitCode = 130;
} finally {
  dataDir.close();
}

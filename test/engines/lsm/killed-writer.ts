// A process that writes until it is killed. It prints the number of each acknowledged write, and a
// line whenever a flush or a compaction begins or ends on the worker thread.

import fs from "node:fs";
import { lsmModule } from "../../../engines/lsm/lsm.ts";
import { completeOptions } from "../../../engines/options.ts";
import { makeWriterKey, makeWriterValue } from "./killed-values.ts";
import { TINY_LEVELS } from "./tiny-levels.ts";

const [dir = ""] = process.argv.slice(2);

/** Prints with a single write(2), so that no output is buffered in this process. */
function printLine(line: string): void {
  fs.writeSync(1, `${line}\n`);
}

const engine = await lsmModule.open(
  completeOptions({
    dir,
    durability: "os",
    background: "worker",
    cacheBytes: 1024 * 1024,
    settings: TINY_LEVELS,
    onEvent: ({ kind, phase }) => printLine(`${phase} ${kind}`),
  }),
);

for (let i = 0; ; i++) {
  const key = makeWriterKey(i);
  const value = makeWriterValue(i);
  await (value === undefined ? engine.delete(key) : engine.put(key, value));
  printLine(`wrote ${i}`);
  // A sync waits for the device, which gives the worker's results time to arrive.
  if (i % 20 === 0) await engine.flush();
}

// A program without signal handlers that runs the benchmark in its argument. It prints a line of
// JSON for each event, and aborts the benchmark when its input ends.

import { SILENT } from "../../../bench/measure/progress.ts";
import { systemTimer } from "../../../bench/measure/timer.ts";
import { createRunExecutor } from "../../../bench/run/executor.ts";
import { systemClock } from "../../../engines/storage/machine.ts";

const print = (event: object) => console.log(JSON.stringify(event));
const abort = new AbortController();
process.stdin.on("end", () => abort.abort()).resume();
const context = { clock: systemClock, timer: systemTimer, warn: () => {} };
const execute = createRunExecutor(context, { dataParent: "results/data" });
const row = await execute(JSON.parse(process.argv.at(-1)!), {
  signal: abort.signal,
  progress: { ...SILENT, begin: (_, isTimed) => print({ isTimed }) },
  onOutput: (stream, text) => print({ stream, text }),
});
print({ engine: row.engine });
process.stdin.destroy();

// A program without signal handlers that runs the experiment in its argument. It prints a line of
// JSON for some events, and aborts the benchmark when its input ends.

import { run } from "../../../bench/public.ts";

const print = (event: object) => console.log(JSON.stringify(event));
const abort = new AbortController();
process.stdin.on("end", () => abort.abort()).resume();
const { partial, rows } = await run(JSON.parse(process.argv.at(-1)!), {
  signal: abort.signal,
  dir: "results/data",
  onEvent: (event) => {
    if (event.type === "phase-start") print({ isMeasured: event.isMeasured });
    if (event.type === "output") print(event);
  },
});
print({ partial, rows: rows.length });
process.stdin.destroy();

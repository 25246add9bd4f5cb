// Entry point of node processes that are slowed down or calibrated. It is node-main.ts with a CPU
// meter, which the parent controls (bench/costs/node-meters.ts).

import module from "node:module";

module.enableCompileCache?.();
const { systemClock } = await import("../../engines/storage/machine.ts");
const { serveCpuMeter } = await import("../costs/cpu-meter.ts");
const { systemTimer } = await import("../measure/time/timer.ts");
const { runProgram } = await import("./program.ts");
const { createNodeCommand } = await import("./commands/node.ts");

const frameObserver = serveCpuMeter(systemClock, systemTimer);
await runProgram({
  node: {
    about: "",
    load: async () => (context, done) => createNodeCommand(context, done, { frameObserver }),
  },
});
// The node has shut down, and the channel to the parent must not keep it alive.
process.exit();

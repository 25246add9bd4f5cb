// Entry point of the node processes of a profiled run. It is node-main.ts with a profiler and a
// recorder of quorum waits, which the parent controls
// (bench/addons/explain/node-process-observer.ts).

import { systemClock } from "../../../engines/storage/machine.ts";
import { createNodeCommand } from "../../cli/commands/node.ts";
import { runProgram } from "../../cli/program.ts";
import { type MeterCommand, serveCpuMeter } from "../../costs/cpu-meter.ts";
import { systemTimer } from "../../measure/time/timer.ts";
import type { ActivityRequest } from "../../stores/cluster/activity-channel.ts";
import type { NodeCommand, NodeReply } from "./node-process-observer.ts";
import { ProcessProfiler } from "./profiler.ts";
import { QuorumRecorder } from "./quorum-recorder.ts";

const recorder = new QuorumRecorder({
  clock: systemClock,
  timer: systemTimer,
  isThreadShared: false,
});
let profiler: ProcessProfiler | undefined;
let error: string | undefined;

function recordFailure(failure: unknown): undefined {
  error = failure instanceof Error ? failure.message : String(failure);
}

function sendReply(reply: NodeReply): void {
  process.send?.(reply, () => {});
}

async function runCommand({ command, node }: NodeCommand): Promise<void> {
  if (command === "start") {
    profiler = await ProcessProfiler.start(node).catch(recordFailure);
    sendReply({ replyTo: command });
  } else if (command === "begin") {
    profiler?.beginMeasurement();
    recorder.beginMeasurement();
  } else if (command === "end") {
    recorder.endMeasurement();
    profiler?.endMeasurement();
  } else {
    const buckets = recorder.stop();
    const profile = await profiler?.stop().catch(recordFailure);
    sendReply({ replyTo: command, profile, buckets, error });
  }
}

// Commands run in order, because a restarted node receives `begin` while its profiler is starting.
let lastCommand = Promise.resolve();
process.on("message", (command: NodeCommand | MeterCommand | ActivityRequest) => {
  if ("slowness" in command || "wantsActivity" in command) return;
  lastCommand = lastCommand.then(() => runCommand(command)).catch(recordFailure);
});

const hooks = {
  traceRequest: recorder.traceRequest,
  frameObserver: serveCpuMeter(systemClock, systemTimer),
};
await runProgram({
  node: {
    about: "",
    load: async () => (context, done) => createNodeCommand(context, done, hooks),
  },
});
// The node has shut down, and the timers of the recorder and the profiler must not keep it alive.
process.exit();

// Separates the memory of an engine from that of the process around it. Node and the load generator
// take some 70 MiB, which is far more than many engines need.
//
// A control trial gives `null` the same workloads for a moment, in a process of its own. What an
// engine's process has beyond that is the engine's.

import { isDriverEngine } from "../../../engines/registry.ts";
import type { Row } from "../../../reports/model/result.ts";
import { pickAccess } from "../../plan/access.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { readGateOrder } from "../../system/gate-link.ts";
import { isEmbedded, startsProcesses } from "../../targets.ts";
import { toPlainReads } from "../memory-limits.ts";
import { type Check, type CheckContext, toControlRun } from "./check.ts";

/** The generator allocates nothing per operation, so it has all of its memory by then. */
const CONTROL_SECONDS = 0.15;

export const HARNESS_MEMORY: Check<{ readonly costs?: Row["costs"] }> = {
  sharesMachine: true,
  identify,

  async before(run, context) {
    // An opened store shares the process of the command, which no control is like.
    if (context.origin === "opened") return {};
    const { trial } = context;
    // `null` seeks so fast that its garbage grows the heap for all later phases of ageing, beyond
    // that of an engine's restarted process. So the first phase stands for all.
    const runs = trial.isAgeing ? trial.runs.slice(0, 1) : trial.runs;
    const measure = () => runControl(runs, context);
    const rows = await context.once(["harness", runs.map(identify)], measure);
    return { costs: rows[trial.isAgeing ? 0 : runs.indexOf(run)]?.costs };
  },

  after(row, { run, finding }) {
    const { costs } = row;
    const harness = startsProcesses(run) ? { cpuNs: 0 } : finding?.costs;
    if (costs?.peakAnonymousBytes === undefined || !harness) return row;
    const subtract = (name: `peak${"Anonymous" | "Native" | "Shared"}Bytes`) => {
      return Math.max(0, (costs[name] ?? 0) - (harness[name] ?? 0));
    };
    // The heap of a driver's process is all the harness's, and grows by 20 MiB in a longer run.
    const engineMemoryBytes = subtract(
      row.via === "driver" ? "peakNativeBytes" : "peakAnonymousBytes",
    );
    const mappedBytes = subtract("peakSharedBytes");
    return { ...row, costs: { ...costs, engineMemoryBytes, mappedBytes } };
  },
};

function identify(run: PlannedRun) {
  const { target, rival, engine, workload, cores, offer } = run;
  // Only Linux reports the memory, and a gate compares that of the whole process.
  const isWanted = process.platform === "linux" && readGateOrder() === undefined;
  if (!isWanted || !isEmbedded(target) || rival || engine === "null") return undefined;
  const { name, records, valueBytes, trace } = workload;
  const load = [countControlClients(run), cores, offer.kind];
  return [name, records, valueBytes, trace, pickAccess(workload), ...load];
}

async function runControl(measured: readonly PlannedRun[], { listAside }: CheckContext) {
  const runs = measured.map(planControl);
  const measure = (each: PlannedRun[]) => listAside({ runs: each, isUnmeasured: true });
  // The steps of a workload file may need a store that keeps what they write.
  return measure(runs)
    .catch(() => measure(runs.map(toPlainReads)))
    .catch(() => []);
}

function planControl(run: PlannedRun): PlannedRun {
  const seconds = Math.min(run.workload.seconds ?? CONTROL_SECONDS, CONTROL_SECONDS);
  return {
    ...toControlRun(run),
    clients: countControlClients(run),
    workload: { ...run.workload, seconds, warmupOperations: 0 },
    waitForCompactions: false,
  };
}

/** The clients of a driver share the keys of one call, whereas those of `null` have a call each. */
function countControlClients({ engine, workload, clients, cores = 1 }: PlannedRun): number {
  const { batch = 1, multiGet = 1 } = workload;
  return isDriverEngine(engine) && batch * multiGet > 1 ? cores : clients;
}

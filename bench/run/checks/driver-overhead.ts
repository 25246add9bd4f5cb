// The steps of a workload file call a driver from JavaScript. This measures the overhead of those
// calls once per command and configuration, while nothing is timed, and adds it to the rows. The
// measurement has its own process, since a driver may crash.

import path from "node:path";
import type { Durability } from "../../../engines/engine.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { firstLine } from "../../../engines/user-module.ts";
import { addNotes, createNote } from "../../../reports/model/row/row-notes.ts";
import { askDriver } from "../../measure/driver-probe.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { DataDir } from "../../system/data-dir.ts";
import { hasWorkloadFile } from "../../system/input/workload-file.ts";
import { isEmbedded } from "../../targets.ts";
import type { Check } from "./check.ts";
import { computeRowOverhead, type LoopCosts } from "./row-overhead.ts";

/** It has either the costs, or the reason why they could not be measured. */
interface OverheadOutcome {
  readonly costs?: LoopCosts;
  readonly failure?: string;
}

/** These take about two seconds. */
const SIZES = { records: 10_000, pairs: 11, loopNs: 8e6 };
/** Larger values get fewer records. Beyond the second limit, the cost is that of copying. */
const STORE_BYTES_MAX = 16 * 2 ** 20;
const VALUE_BYTES_MAX = 64 * 1024;
const TIMEOUT_MS = 300_000;
const CACHE_BYTES = 512 * 2 ** 20;

export const DRIVER_OVERHEAD: Check<OverheadOutcome> = {
  // The overhead depends on the configuration, which decides whether a call waits for a thread.
  identify(run) {
    if (!isEmbedded(run) || !hasWorkloadFile(run)) return undefined;
    return [run.engine, run.engineSettings, chooseDurability(run), limitValueBytes(run)];
  },

  async before(run, { dataParent, signal }) {
    const { engine, engineSettings: settings } = run;
    // An engine that cannot be loaded or that crashes fails in its run, with a better message.
    const module = await loadEngine(engine).catch(() => undefined);
    if (module?.isDriver !== true) return {};
    const valueBytes = limitValueBytes(run);
    const records = Math.min(SIZES.records, Math.floor(STORE_BYTES_MAX / valueBytes));
    const durability = chooseDurability(run);
    using dataDir = new DataDir(dataParent);
    const dir = path.join(dataDir.path, "store");
    const options = { dir, settings, durability, scratch: true, cacheBytes: CACHE_BYTES };
    const ask = { name: engine, options, sizes: { ...SIZES, records, valueBytes } };
    const timeout = AbortSignal.timeout(TIMEOUT_MS);
    try {
      const { costs } = await askDriver("measureOverhead", ask, AbortSignal.any([signal, timeout]));
      return costs ? { costs } : { failure: "the driver has no native loop; add rb_loop to it" };
    } catch (error) {
      const late = `its process did not finish within ${TIMEOUT_MS / 1000} s`;
      return { failure: timeout.aborted ? late : firstLine(error) };
    }
  },

  after(row, { run, finding: { costs, failure } = {}, notify }) {
    const { storeCalls } = row;
    if (storeCalls === undefined || (costs ?? failure) === undefined) return row;
    if (costs === undefined) {
      const note = createNote("driver", `overhead not measured: ${failure}`);
      notify(`${run.engine}: ${note.text}`);
      return addNotes(row, [note]);
    }
    const scale = Math.max(1, run.workload.valueBytes / VALUE_BYTES_MAX);
    const overhead = computeRowOverhead(costs, { ...row, storeCalls }, scale);
    return { ...row, driverOverhead: { ...overhead, durability: chooseDurability(run) } };
  },
};

/** The native loop never syncs, so at a higher level the syncs would count as overhead. */
function chooseDurability({ durability }: PlannedRun): Durability {
  return durability === "memory" ? "memory" : "os";
}

function limitValueBytes({ workload }: PlannedRun): number {
  return Math.min(workload.valueBytes, VALUE_BYTES_MAX);
}

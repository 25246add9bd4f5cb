// The steps of a workload file call a driver from JavaScript. This measures the overhead of those
// calls once per command and configuration, while nothing is timed, and adds it to the rows. The
// measurement has its own process, since a driver may crash.

import { type ExecFileException, execFile } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { Durability, EngineOptions } from "../../../engines/engine.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { firstLine } from "../../../engines/user-module.ts";
import { addNotes, createNote } from "../../../reports/model/row/row-notes.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { DataDir } from "../../system/data-dir.ts";
import { hasWorkloadFile } from "../../system/input/workload-file.ts";
import type { Check } from "./check.ts";
import { computeRowOverhead, type LoopCosts } from "./row-overhead.ts";

export interface OverheadRequest {
  readonly engine: string;
  readonly settings: EngineOptions["settings"];
  /** The default is `os`. */
  readonly durability?: Durability;
  readonly dataParent: string;
  readonly records: number;
  readonly valueBytes: number;
  readonly pairs: number;
  readonly loopNs: number;
}

/** It has either the costs, or the reason why they could not be measured. */
export interface OverheadOutcome {
  readonly costs?: LoopCosts;
  readonly failure?: string;
}

/** These take about two seconds. */
const SIZES = { records: 10_000, pairs: 11, loopNs: 8e6 };
/** Larger values get fewer records. Beyond the second limit, the cost is that of copying. */
const STORE_BYTES_MAX = 16 * 2 ** 20;
const VALUE_BYTES_MAX = 64 * 1024;
const TIMEOUT_MS = 300_000;
const ENTRY = fileURLToPath(new URL("./overhead-entry.ts", import.meta.url));

async function measureInChild(
  request: OverheadRequest,
  signal?: AbortSignal,
): Promise<OverheadOutcome> {
  using dataDir = new DataDir(request.dataParent);
  const dir = path.join(dataDir.path, "store");
  const output = path.join(dataDir.path, "costs.json");
  try {
    const args = [ENTRY, JSON.stringify(request), dir, output];
    const options = { signal, timeout: TIMEOUT_MS, killSignal: "SIGKILL" } as const;
    await promisify(execFile)(process.execPath, args, options);
  } catch (error) {
    // The file is saved atomically and last, so it is valid however the process ended afterwards.
    if (!fs.existsSync(output)) return { failure: describeEnd(error as ExecFileException) };
  }
  return JSON.parse(fs.readFileSync(output, "utf8"));
}

function describeEnd({ killed, signal, code }: ExecFileException): string {
  if (killed) return `its process did not finish within ${TIMEOUT_MS / 1000} s`;
  return `its process ended with ${signal ?? `code ${code}`}`;
}

export const DRIVER_OVERHEAD: Check<OverheadOutcome> = {
  // The overhead depends on the configuration, which decides whether a call waits for a thread.
  identify(run) {
    if (run.target !== "engine" || !hasWorkloadFile(run)) return undefined;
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
    const request = { engine, settings, durability, dataParent, ...SIZES, records, valueBytes };
    return measureInChild(request, signal).catch((error) => ({ failure: firstLine(error) }));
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

// Finds an engine that never compacts, even if its runs leave too little garbage to show that.
//
// The files of a run prove it only if they exceed what logs may take (space-check.ts), which needs
// many overwrites. So an engine that is not known to be sound first gets a trial that has them.
// The verdict of this trial applies to all rows that write. With `lsm`, the trial takes about seven
// seconds on two cores.

import { isBuiltInEngine, loadEngine } from "../../../engines/registry.ts";
import type { Unreclaimed } from "../../../reports/model/row/unreclaimed.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { isEmbedded } from "../../targets.ts";
import { markUnreclaimed } from "../verify/space-check.ts";
import { buildWorkload, mayWrite } from "./call-usage.ts";
import type { Check } from "./check.ts";

/** The records are larger than a write buffer, and are overwritten 20 times. */
const OVERWRITES = {
  name: "overwrite",
  dbBench: { seed: 1 },
  records: 512,
  valueBytes: 32 * 2 ** 10,
  compressionRatio: 1,
  operations: 10_240,
  warmupOperations: 0,
  // The limit is generous, so that a busy machine finds the same.
  seconds: 15,
  properties: {},
} as const;
const CACHE_BYTES = 8 * 2 ** 20;
/** A run that writes less would see hardly any compaction in a sound engine either. */
const WRITTEN_BYTES_MIN = 16 * 2 ** 20;

export const SPACE_CHECK: Check<{ readonly unreclaimed?: Unreclaimed | undefined }> = {
  identify({ target, rival, engine, engineSettings }) {
    // Our engines and drivers compact with their defaults.
    const isSound = isBuiltInEngine(engine) && Object.keys(engineSettings).length === 0;
    return !isEmbedded(target) || rival || isSound ? undefined : [engine, engineSettings];
  },

  async before(run, { origin, runAside }) {
    if (origin === "opened" || (await hasProfileSettings(run))) return {};
    if (!(await writesMuch(run))) return undefined;
    try {
      const { unreclaimed } = await runAside({ runs: [await planProbe(run)], isUnmeasured: true });
      return { unreclaimed };
    } catch {
      // An engine that fails here either fails in its run too, or cannot take such values.
      return {};
    }
  },

  after(row, { finding }) {
    const found = finding?.unreclaimed;
    if (found === undefined || row.settled === undefined || row.unreclaimed) return row;
    return markUnreclaimed(row, { ...found, inProbe: true });
  },
};

/** Our engines and drivers also compact with the settings of their profiles. */
async function hasProfileSettings({ engine, engineSettings, cacheBytes }: PlannedRun) {
  if (!isBuiltInEngine(engine)) return false;
  const settings = Object.entries(engineSettings);
  const profiles = (await loadEngine(engine)).profiles?.(cacheBytes) ?? [];
  return settings.every(([name, value]) => profiles.some((each) => each.settings[name] === value));
}

async function writesMuch(run: PlannedRun): Promise<boolean> {
  const { operations, valueBytes } = run.workload;
  // A run without a number of operations ends by time.
  if (operations > 0 && operations * valueBytes < WRITTEN_BYTES_MIN) return false;
  return mayWrite(run, await buildWorkload(run));
}

async function planProbe(run: PlannedRun): Promise<PlannedRun> {
  const { index, repeat, seed, engine, engineSettings } = run;
  const { supports } = await loadEngine(engine);
  return {
    ...{ index, repeat, seed, engine, engineSettings },
    target: "engine",
    durability: supports.durability.includes("os") ? "os" : run.durability,
    // Settings may need the cache of the run.
    cacheBytes: Object.keys(engineSettings).length > 0 ? run.cacheBytes : CACHE_BYTES,
    clients: 1,
    offer: { kind: "closed" },
    faults: [],
    workload: OVERWRITES,
  };
}

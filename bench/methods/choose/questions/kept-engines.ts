// Assigns kept stores to the engines that `choose` compares. With `--keep DIR`, loaded stores are
// kept in that folder, so that later benchmarks can skip the load.

import type { KeptStores } from "../../../run/stores/kept-stores.ts";
import type { WarningSink } from "../../../system/usage.ts";
import type { SharedSettings } from "./config.ts";
import type { ComparedEngine, ComparedWorkload } from "./experiment.ts";

interface ComparisonSettings {
  readonly engines: readonly ComparedEngine[];
  readonly run: SharedSettings;
  readonly workload: ComparedWorkload;
}

/** Returns the engines, each with a kept store for its records. Servers are returned unchanged. */
export async function assignKeptStores(
  context: WarningSink,
  stores: KeptStores | undefined,
  { engines, run, workload }: ComparisonSettings,
): Promise<readonly ComparedEngine[]> {
  if (stores === undefined) return engines;
  const kept: ComparedEngine[] = [];
  for (const compared of engines) {
    const { engine, settings: engineSettings, server } = compared;
    if (server !== undefined) {
      kept.push(compared);
      continue;
    }
    const measured = { ...workload, operations: 0, warmupOperations: 0 };
    const loadSettings = { ...run, ...run.load, engine, engineSettings, workload: measured };
    const store = await stores.take(loadSettings, { seed: run.seed, notify: context.warn });
    kept.push({ ...compared, kept: store });
  }
  return kept;
}

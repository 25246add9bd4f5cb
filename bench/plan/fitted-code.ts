// A cost profile describes the code that its engine had when the profile was fitted.

import { isBuiltInEngine } from "../../engines/registry.ts";
import { formatCommand } from "../../reports/format.ts";
import { loadCostProfile } from "../costs/profile.ts";
import { UsageError } from "../system/usage.ts";
import { isSimulated } from "../targets.ts";
import type { PlannedRun } from "./planned-run.ts";
import { fingerprintModule } from "./user-modules.ts";

/** Returns what a cost profile records about the code of its engine. */
export function identifyFittedCode(engine: string): { code?: string } {
  const code = isBuiltInEngine(engine) ? undefined : fingerprintModule(engine);
  return code === undefined ? {} : { code };
}

/** Throws UsageError if a simulation would use the costs of another version of a user's engine. */
export function checkFittedCode(runs: readonly PlannedRun[]): void {
  const simulated = runs.filter(({ target, cluster }) => isSimulated(target) && cluster?.costs);
  for (const [engine, own] of Map.groupBy(simulated, (run) => run.engine)) {
    const { code } = identifyFittedCode(engine);
    if (code === undefined) continue;
    for (const costs of new Set(own.map(({ cluster }) => cluster!.costs))) {
      // Earlier releases recorded no fingerprint.
      if ((loadCostProfile(costs, engine)!.code ?? code) === code) continue;
      const calibrate = formatCommand(["ringbench", "quorum", "--calibrate", "--engine", engine]);
      throw new UsageError(
        `${costs} was fitted to another version of ${engine} or of its imports; ` +
          `run \`${calibrate}\` again`,
      );
    }
  }
}

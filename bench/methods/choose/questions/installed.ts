// Finds the engines that can take part in a comparison on this machine.

import { isBuiltInEngine, isUnbuiltDriver, loadEngine } from "../../../../engines/registry.ts";
import { createSingleThreadError, supportsThreads } from "../../../agents/generators.ts";
import { probeEngine } from "../../../measure/store.ts";
import type { SettingsValidator } from "../../../plan/settings-validator.ts";
import { splitEngineName } from "../../../spec/engine-list.ts";
import type { WarningSink } from "../../../system/usage.ts";
import type { SharedSettings } from "./config.ts";
import { type ComparedEngine, planEngine, type TrialSettings } from "./experiment.ts";

export interface InstalledEngines {
  readonly found: readonly ComparedEngine[];
  readonly skipped: readonly { readonly engine: string; readonly reason: string }[];
}

interface Conditions {
  readonly run: SharedSettings;
  readonly dataParent: string;
  readonly validator: SettingsValidator;
  readonly workloads: TrialSettings["workloads"];
}

/** Skips built-in engines that are not installed or do not support these settings. */
export async function findInstalled(
  context: WarningSink,
  engines: readonly ComparedEngine[],
  { run, dataParent, validator, workloads }: Conditions,
): Promise<InstalledEngines> {
  const found: ComparedEngine[] = [];
  const skipped: { engine: string; reason: string }[] = [];
  const { durability, cacheBytes, load } = run;
  for (const compared of engines) {
    try {
      if (load.cores !== undefined && !supportsThreads(await loadEngine(compared.engine))) {
        throw createSingleThreadError(compared.engine);
      }
      await probeEngine(compared.engine, dataParent, {
        durability,
        cacheBytes,
        settings: compared.settings,
      });
      await planEngine({ ...run, workloads, validator }, compared);
      const { name } = await loadEngine(compared.engine);
      // A file that wraps a built-in engine may inherit its name, and must not pass for it.
      const engine = isBuiltInEngine(name) ? splitEngineName(compared.engine).engine : name;
      found.push({ ...compared, store: { ...compared.store, engine } });
    } catch (error) {
      const { code, message } = error as Error & { readonly code?: string };
      const isBuiltIn = isBuiltInEngine(compared.engine);
      const isSkippable = code === "ENGINE_UNAVAILABLE" || code === "ENGINE_UNSUPPORTED";
      if (code !== "ENGINE_LIMIT" && !(isBuiltIn && isSkippable)) throw error;
      // A dry run has already said that it would build the driver.
      if (!isUnbuiltDriver(compared.engine)) {
        context.warn(`skipping engine ${compared.name}: ${message}`);
      }
      skipped.push({ engine: compared.name, reason: message });
    }
  }
  return { found, skipped };
}

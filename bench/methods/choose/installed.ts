// Finds the engines that can take part in a comparison on this machine.

import { engineNames, loadEngine } from "../../../engines/registry.ts";
import { cannotShare, canShare } from "../../agents/generators.ts";
import { openOnce } from "../../measure/store.ts";
import type { WarningSink } from "../../system/usage.ts";
import type { ComparedEngine, TrialSettings } from "./trials.ts";

export interface Installed {
  readonly found: readonly ComparedEngine[];
  readonly skipped: readonly { readonly engine: string; readonly reason: string }[];
}

interface Conditions {
  readonly run: Pick<TrialSettings, "durability" | "cacheBytes" | "load">;
  readonly dataParent: string;
}

/** Skips built-in engines that are not installed or do not support these settings. */
export async function findInstalled(
  context: WarningSink,
  engines: readonly ComparedEngine[],
  { run, dataParent }: Conditions,
): Promise<Installed> {
  const found: ComparedEngine[] = [];
  const skipped: { engine: string; reason: string }[] = [];
  const { durability, cacheBytes, load } = run;
  for (const each of engines) {
    try {
      if (load.cores !== undefined && !canShare(await loadEngine(each.engine))) {
        throw cannotShare(each.engine);
      }
      await openOnce(each.engine, dataParent, { durability, cacheBytes, settings: each.settings });
      found.push(each);
    } catch (error) {
      const { code, message } = error as Error & { readonly code?: string };
      const isKnown = engineNames().includes(each.engine);
      const isLeftOut = code === "ENGINE_UNAVAILABLE" || code === "ENGINE_UNSUPPORTED";
      if (!isKnown || !isLeftOut) throw error;
      context.warn(`skipping engine ${each.name}: ${message}`);
      skipped.push({ engine: each.name, reason: message });
    }
  }
  return { found, skipped };
}

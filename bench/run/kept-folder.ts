// `--keep DIR` of the commands that load engines: their filled stores stay for the next command.

import fs from "node:fs";
import path from "node:path";
import type { CliContext } from "../cli/context.ts";
import type {
  ComparedEngine,
  ComparedWorkload,
  SideBySideOptions,
} from "../methods/choose/trials.ts";
import { checkDataFolder, checkFolder, warnOfLeftovers } from "../system/folders.ts";
import { UsageError } from "../system/usage.ts";
import { KeptStores } from "./kept-stores.ts";

/** The flag and its help. */
export const KEEP = [
  "--keep <dir>",
  "keep the filled stores there, and reuse matching ones",
] as const;

/** Returns the folder for all data. Throws UsageError as `checkFolder` does. */
export function dataFolder(
  context: CliContext,
  { keep, dir }: { readonly keep?: string; readonly dir?: string },
): string {
  if (keep === undefined) return checkDataFolder(context, "--dir", dir);
  if (dir === undefined) return path.resolve(keep);
  throw new UsageError("the data in --keep stays, and that in --dir does not: give one of them");
}

/** Lets `work` use the stores in the folder that `--keep` names, if it does. */
export async function withKeptStores<T>(
  context: CliContext,
  keep: string | undefined,
  work: (stores: KeptStores | undefined) => Promise<T>,
): Promise<T> {
  if (keep === undefined) return work(undefined);
  const dir = path.resolve(keep);
  // The check writes, which folders of others are spared.
  if (fs.statSync(dir, { throwIfNoEntry: false })?.isDirectory() !== true) {
    checkFolder("--keep", keep);
  }
  const stores = new KeptStores(dir);
  try {
    warnOfLeftovers(context, dir);
    return await work(stores);
  } finally {
    context.warn(stores.close());
  }
}

interface Question {
  readonly engines: readonly ComparedEngine[];
  readonly run: Pick<SideBySideOptions, "durability" | "cacheBytes" | "load" | "seed">;
  readonly workload: ComparedWorkload;
}

/** Gives each engine the folder of its records. */
export async function keptEngines(
  context: CliContext,
  stores: KeptStores | undefined,
  { engines, run, workload }: Question,
): Promise<readonly ComparedEngine[]> {
  if (stores === undefined) return engines;
  const kept: ComparedEngine[] = [];
  for (const each of engines) {
    const { engine, settings: engineSettings, server } = each;
    if (server !== undefined) {
      kept.push(each);
      continue;
    }
    const measured = { ...workload, operations: 0, warmupOperations: 0 };
    const filling = { ...run, ...run.load, engine, engineSettings, workload: measured };
    const store = await stores.take(filling, { seed: run.seed, tell: context.warn });
    kept.push({ ...each, kept: store });
  }
  return kept;
}

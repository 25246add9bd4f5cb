// `--keep DIR` of the commands that load engines: their filled stores stay for the next command.

import fs from "node:fs";
import path from "node:path";
import { checkDataFolder, checkFolder, warnOfLeftovers } from "../system/folders.ts";
import type { WarningSink } from "../system/usage.ts";
import { UsageError } from "../system/usage.ts";
import type { Session } from "./benchmark.ts";
import { KeptStores } from "./kept-stores.ts";

/** Returns the folder for all data. Throws UsageError as `checkFolder` does. */
export function dataFolder(
  context: WarningSink,
  { keep, dir }: { readonly keep?: string | undefined; readonly dir?: string | undefined },
): string {
  if (keep === undefined) return checkDataFolder(context, "--dir", dir);
  if (dir === undefined) return path.resolve(keep);
  throw new UsageError("the data in --keep stays, and that in --dir does not: give one of them");
}

/** Opens the stores in the folder of `--keep` until the benchmark ends; undefined without one. */
export function openKeptStores(session: Session, keep: string | undefined): KeptStores | undefined {
  if (keep === undefined) return undefined;
  const dir = path.resolve(keep);
  // The check writes, which it must not do in the folders of others.
  if (fs.statSync(dir, { throwIfNoEntry: false })?.isDirectory() !== true) {
    checkFolder("--keep", keep);
  }
  const stores = new KeptStores(dir);
  session.defer(() => session.warn(stores.close()));
  warnOfLeftovers(session, dir);
  return stores;
}

// Handles `--keep DIR` for the commands that load engines: the loaded stores are kept for later
// commands to reuse.

import fs from "node:fs";
import path from "node:path";
import { checkDataFolder, checkFolder, warnAboutLeftovers } from "../../system/folders.ts";
import type { WarningSink } from "../../system/usage.ts";
import { UsageError } from "../../system/usage.ts";
import type { Session } from "../benchmark.ts";
import { checkRealRun } from "../dry-run.ts";
import { KeptStores, refuseForeignFiles } from "./kept-stores.ts";

/**
 * Returns the directory for all data. Throws UsageError as `checkFolder` does.
 *
 * @param out the output folder, if it is the default
 */
export function resolveDataFolder(
  context: WarningSink,
  { keep, dir }: { readonly keep?: string | undefined; readonly dir?: string | undefined },
  out?: string,
): string {
  const label = dir === undefined && out !== undefined ? "--out" : "--dir";
  if (keep === undefined) return checkDataFolder(context, label, dir ?? out);
  if (dir === undefined) return path.resolve(keep);
  throw new UsageError(
    "--keep and --dir cannot be used together; use --keep to keep " +
      "the data, or --dir for temporary data",
  );
}

/**
 * Opens the stores in the `--keep` directory, and closes them when the benchmark ends. Returns
 * undefined if `--keep` is not set, and in a dry run.
 */
export async function openKeptStores(
  session: Session,
  keep: string | undefined,
): Promise<KeptStores | undefined> {
  if (keep === undefined) return undefined;
  const dir = path.resolve(keep);
  await checkRealRun(session, () => {
    // `checkFolder` writes a file, and an existing directory may not belong to ringbench.
    if (fs.statSync(dir, { throwIfNoEntry: false })?.isDirectory()) refuseForeignFiles(dir);
    else checkFolder("--keep", keep);
  });
  if (session.isDryRun) return undefined;
  const stores = new KeptStores(dir);
  session.defer(() => session.warn(stores.close()));
  warnAboutLeftovers(session, dir);
  return stores;
}

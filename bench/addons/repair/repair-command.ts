// `ringbench repair DIR --out NEW`: salvages the readable records of a damaged data folder into a
// new folder.
//
// The new folder is written under a temporary name in the same parent folder, synced, and renamed,
// so it appears either complete or not at all.

import fs from "node:fs";
import path from "node:path";
import { Command } from "commander";
import { listDataFiles } from "../../../engines/storage/file-tree.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { STORE_FORMATS } from "../../../engines/verify/check-store.ts";
import type { KeyList, Loss } from "../../../engines/verify/losses.ts";
import { type RepairedStore, repairStore } from "../../../engines/verify/repair-store.ts";
import { formatBytes, formatCount, quoteShellArg } from "../../../reports/format.ts";
import type { RepairDocument } from "../../../reports/model/commands/repair.ts";
import type { CliContext } from "../../cli/context.ts";
import { Interrupt } from "../../cli/terminal/interrupt.ts";
import { ProgressDisplay } from "../../cli/terminal/progress-display.ts";
import { DataDir } from "../../system/data-dir.ts";
import { checkReadable, warnAboutLeftovers } from "../../system/folders.ts";
import { Exit, parseChoice, UsageError } from "../../system/usage.ts";
import { hasLoss, type RepairedCluster, repairFolder } from "./repair-cluster.ts";

const EXAMPLE = `
Examples:
  $ ringbench repair data/ycsb --out data/saved
  $ ringbench repair /var/lib/store --out /var/lib/saved --json

Works for the folder of a ringbench engine, of a node, or of a cluster with all its nodes. Lists
lost records, and values that may be out of date. Needs memory for all keys, but not for values.
Exit code 0 if everything was saved; 1 if a record is lost or may be out of date; 2 if nothing could
be read, in which case no folder is created.`;

const ENGINES = STORE_FORMATS.map(({ identity }) => identity.engine);

interface RepairFlags {
  readonly out?: string;
  readonly engine?: string;
  readonly json?: true;
}

export function createRepairCommand(context: CliContext, done: (exit: Exit) => void): Command {
  return new Command("repair")
    .argument("[dir]", "the data folder, which is not changed")
    .option("--out <new>", "the folder to write, which must not exist")
    .option("--engine <name>", "the engine, if it cannot be detected")
    .option("--json", "print the result as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action(async (dir: string | undefined, flags: RepairFlags) => {
      if (dir === undefined) throw new UsageError("repair requires <dir>, a data folder");
      if (flags.out === undefined) throw new UsageError("repair requires --out, a new folder");
      const named = flags.engine !== undefined && {
        engine: parseChoice("engine for repair", flags.engine, ENGINES),
      };
      done(await repair(context, dir, flags.out, { ...flags, ...named }));
    });
}

async function repair(
  context: CliContext,
  dir: string,
  out: string,
  flags: RepairFlags,
): Promise<Exit> {
  checkReadable(dir);
  checkOutputIsNew(dir, out);
  const parent = path.dirname(path.resolve(out));
  const existingAncestor = findExistingAncestor(parent);
  warnAboutLeftovers(context, parent);
  using interrupt = new Interrupt({ warn: () => {}, clock: context.clock });
  const display = new ProgressDisplay(context);
  using tempDir = new DataDir(parent);
  try {
    const { signal } = interrupt;
    const temporary = path.join(tempDir.path, "repaired");
    const onRead = showBytesRead(dir, display);
    const repairOne = (options: Parameters<typeof repairStore>[0]): Promise<RepairedStore> =>
      repairStore({ ...options, onRead, signal });
    const found = await repairFolder({
      dir,
      out: temporary,
      target: out,
      engine: flags.engine,
      repair: repairOne,
    });
    const document = buildDocument(dir, out, found);
    if (document.saved !== "nothing") {
      signal.throwIfAborted();
      publish(temporary, out, existingAncestor);
    }
    display.clear();
    context.out(flags.json === true ? `${JSON.stringify(document)}\n` : formatReport(document));
    if (document.saved === "all") return Exit.ok;
    if (flags.json === true) context.warn(formatVerdict(document));
    return document.saved === "part" ? Exit.bad : Exit.inconclusive;
  } catch (error) {
    if (!interrupt.signal.aborted) throw error;
    display.clear();
    context.warn(`interrupted: ${out} was not written`);
    return Exit.interrupted;
  } finally {
    display.clear();
  }
}

/** Throws UsageError if the new folder already exists, or would be inside the damaged folder. */
function checkOutputIsNew(dir: string, out: string): void {
  if (fs.lstatSync(out, { throwIfNoEntry: false }) !== undefined) {
    throw new UsageError(`--out ${out} already exists: choose a new folder`);
  }
  if (!fs.existsSync(dir)) return;
  const existingAncestor = fs.realpathSync(findExistingAncestor(path.resolve(out)));
  const inner = path.relative(fs.realpathSync(dir), existingAncestor);
  if (inner.split(path.sep)[0] === ".." || path.isAbsolute(inner)) return;
  throw new UsageError(
    `--out ${out} is inside ${dir}, which must not be modified: choose another folder`,
  );
}

/** Returns `dir` if it exists, or else its nearest existing ancestor. */
function findExistingAncestor(dir: string): string {
  let found = dir;
  while (!fs.existsSync(found)) found = path.dirname(found);
  return found;
}

/** Shows bytes but no progress fraction, since a repair reads some files several times. */
function showBytesRead(dir: string, display: ProgressDisplay): (bytes: number) => void {
  const isFolder = fs.statSync(dir, { throwIfNoEntry: false })?.isDirectory() === true;
  const files = isFolder ? listDataFiles(nodeFileSystem, dir) : [];
  const totalBytes = files.reduce((sum, file) => sum + fs.statSync(file).size, 0);
  let bytesRead = 0;
  return (bytes) => {
    bytesRead += bytes;
    display.showStatus(
      `read ${formatBytes(bytesRead)}; the folder holds ${formatBytes(totalBytes)}`,
    );
  };
}

/**
 * Durably renames the finished folder to `out`. Parent folders are synced up to `existingAncestor`,
 * the nearest ancestor that existed before the repair.
 */
function publish(temporary: string, out: string, existingAncestor: string): void {
  if (fs.existsSync(out))
    throw new UsageError(`--out ${out} was created during the repair: choose another folder`);
  fs.renameSync(temporary, out);
  for (let folder = path.dirname(path.resolve(out)); ; folder = path.dirname(folder)) {
    nodeFileSystem.syncDirSync(folder);
    if (folder === existingAncestor) return;
  }
}

/**
 * Builds the `--json` output. `older` lists the keys whose salvaged value may be stale. `suspect`
 * lists damage whose keys are unknown, so that any earlier value may be stale. `hasNameless` means
 * that a loss includes keys that cannot be identified, and `cure` is the advice for a problem.
 */
function buildDocument(dir: string, out: string, found: RepairedCluster): RepairDocument {
  const stores = found.stores.map(({ store }) => store);
  const isComplete = !stores.some(hasLoss) && found.problems.length === 0;
  const isNothingSaved = !isComplete && stores.every(({ recordsFound }) => recordsFound === 0);
  return {
    schemaVersion: 1,
    dir,
    ...(isNothingSaved ? {} : { out }),
    saved: isComplete ? "all" : isNothingSaved ? "nothing" : "part",
    recordsSaved: stores.reduce((sum, { recordsSaved }) => sum + recordsSaved, 0),
    stores: found.stores.map(({ dir: folder, store: { engine, recordsSaved } }) => {
      return { dir: folder, engine, recordsSaved };
    }),
    lost: [
      ...found.problems.map(({ file, offset, message, cure }) => {
        const emptyLoss = { bytes: 0, keyCount: 0, keys: [], hasNameless: false };
        return { file, offset, message: `${message}; ${cure}`, ...emptyLoss };
      }),
      ...stores.flatMap(({ losses }) => losses.map(toLossEntry)),
    ],
    older: found.stores
      .filter(({ store }) => store.older.count > 0)
      .map(({ dir: folder, store }) => ({ dir: folder, ...toKeyFields(store.older) })),
    suspect: stores.flatMap(({ suspects }) => (suspects === undefined ? [] : [{ ...suspects }])),
    notes: [
      ...stores.flatMap(({ notes }) =>
        notes.map(({ keys, ...note }) => {
          return keys === undefined ? note : { ...note, keys: keys.map(formatKey) };
        }),
      ),
      ...found.notes,
    ],
  };
}

function toLossEntry({ lost, from, to, ...location }: Loss): RepairDocument["lost"][number] {
  const bounds = {
    ...(from === undefined ? {} : { from: formatKey(from) }),
    ...(to === undefined ? {} : { to: formatKey(to) }),
  };
  return { ...location, ...toKeyFields(lost), ...bounds };
}

const toKeyFields = ({ count, keys }: KeyList) => ({ keyCount: count, keys: keys.map(formatKey) });

function formatKey(key: Uint8Array): string {
  const bytes = Buffer.from(key);
  const text = bytes.toString();
  const isText = !text.startsWith("0x") && Buffer.from(text).equals(bytes);
  return isText ? text : `0x${bytes.toString("hex")}`;
}

function formatReport(document: RepairDocument): string {
  const { lost, older, suspect, notes } = document;
  const lines = [
    ...document.stores.map(
      ({ dir, engine, recordsSaved }) => `${dir}: ${engine}, ${formatCount(recordsSaved)} saved`,
    ),
    ...lost.flatMap(formatLoss),
    ...older.flatMap(({ dir, ...keys }) => [
      `OLDER ${dir}: ${formatCount(keys.keyCount)} values may have been overwritten or ` +
        "deleted by lost writes",
      ...formatKeys(keys),
    ]),
    ...suspect.map(({ file, offset, count, atMost }) => {
      const values =
        `${formatCount(atMost)} of ${formatCount(count)} other ` +
        "values written before the damage";
      return `OLDER ${file}, offset ${offset}: up to ${values} may also be out of date`;
    }),
    ...notes.map(({ file, message, keys = [] }) => {
      const names = formatKeys({ keyCount: keys.length, keys }).join("");
      return `note: ${file}: ${message}${names === "" ? "" : `;${names.slice(1)}`}`;
    }),
    formatVerdict(document),
  ];
  return `${lines.join("\n")}\n`;
}

function formatLoss(loss: RepairDocument["lost"][number]): string[] {
  const { file, offset, message, from, to, hasNameless } = loss;
  const range =
    from === undefined && to === undefined
      ? []
      : [`  keys from ${from ?? "the first key"} to ${to ?? "the last key"}`];
  const unidentified = hasNameless
    ? ["  more keys may be lost, but they cannot be identified"]
    : [];
  const location = [`LOST ${file}, offset ${offset}`, `  ${message}`];
  return [...location, ...range, ...formatKeys(loss), ...unidentified];
}

const LISTED_KEYS_MAX = 10;

function formatKeys({ keyCount, keys }: { readonly keyCount: number; readonly keys: string[] }) {
  if (keyCount === 0) return [];
  const names = keys.slice(0, LISTED_KEYS_MAX).join(", ");
  const others = keyCount - Math.min(LISTED_KEYS_MAX, keys.length);
  const rest = others === 0 ? "" : ` and ${formatCount(others)} more (use --json to list them)`;
  return [`  keys: ${names}${rest}`];
}

function formatVerdict({ dir, out, saved, recordsSaved }: RepairDocument): string {
  if (out === undefined) return `nothing could be read from ${dir}`;
  const summary = `${formatCount(recordsSaved)} records are in ${quoteShellArg(out)}`;
  return saved === "all" ? `all saved: ${summary}` : `partially saved: ${summary}`;
}

// Detects engines and experiments that are new in head (the version under test), and so cannot be
// measured in base (the reference version).
//
// Steps:
//  1. Before base is built, anything whose source file is missing from base is new (`dist/mine.js`
//     comes from `src/mine.ts`). Its build script is often new too, so base might not build.
//  2. After the build, each remaining engine is resolved in base the same way as for `--engines`.
//     An engine that cannot be resolved is also new.
//  3. The exception is an engine whose source exists in base but whose build output does not. Then
//     the build command is missing, and a gate that treated the engine as new would always pass.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import {
  findDriverGroup,
  isBuiltInEngine,
  isCatalogDriver,
  normaliseEngineName,
} from "../../../../engines/registry.ts";
import { runChild } from "../child.ts";
import { GateError, UNKNOWN_ENGINE } from "../gate-error.ts";

const SOURCE = /\.[cm]?[jt]sx?$/;

export interface NewEngineOptions {
  /** Folders of both versions; head must be built. */
  readonly base: string;
  readonly head: string;
  readonly signal: AbortSignal;
  readonly buildBase: () => Promise<void>;
}

/**
 * Returns the arguments for measuring base: those of head, minus the new engines. Returns undefined
 * if nothing is left to measure.
 *
 * @throws GateError GATE_RUN if base was not or cannot be built
 */
export async function getBaseArgs(
  args: readonly string[],
  options: NewEngineOptions,
): Promise<readonly string[] | undefined> {
  const { base, head, buildBase } = options;
  const baseFiles = listTrackedFiles(base);
  const headFiles = listTrackedFiles(head);
  const hasSource = (files: readonly string[], name: string) =>
    files.some((file) => isSourceFile(file, name));
  // git lists no files outside of a repository.
  const baseArgs = removeNames(args, (name) => {
    return baseFiles.length > 0 && hasSource(headFiles, name) && !hasSource(baseFiles, name);
  });
  if (baseArgs === undefined) return undefined;
  await buildBase();
  const added = new Set<string>();
  for (const name of listMeasuredNames(baseArgs))
    if (await isNew(name, headFiles, options)) added.add(name);
  return removeNames(baseArgs, (name) => added.has(name));
}

/**
 * Returns the engines of an `engines` command that are not built in, or the experiment file of a
 * `run` command.
 */
export function listMeasuredNames(args: readonly string[]): readonly string[] {
  if (args[0] === "run") return args.slice(1).filter((arg) => /\.[a-z]\w*$/i.test(arg));
  const names = (findEngineList(args) ?? "").split(",");
  return names
    .map((name) => normaliseEngineName(name.trim()))
    .filter(
      (name) =>
        !isBuiltInEngine(name) && !isCatalogDriver(name) && findDriverGroup(name) === undefined,
    );
}

/**
 * Returns the index of the argument that holds the list in `--engines a,b` or `--engines=a,b`, or
 * -1 if there is none.
 */
function findEngineListIndex(args: readonly string[]): number {
  const index = args.findIndex((arg) => /^--engines(?:=|$)/.test(arg));
  return args[index] === "--engines" ? index + 1 : index;
}

export function findEngineList(args: readonly string[]): string | undefined {
  return args[findEngineListIndex(args)]?.replace(/^--engines=/, "");
}

function removeNames(
  args: readonly string[],
  shouldRemove: (name: string) => boolean,
): readonly string[] | undefined {
  const removed = new Set(listMeasuredNames(args).filter(shouldRemove));
  if (removed.size === 0) return args;
  if (args[0] === "run") return undefined;
  const index = findEngineListIndex(args);
  const flag = args[index]!.startsWith("--engines=") ? "--engines=" : "";
  const names = args[index]!.slice(flag.length).split(",");
  const remaining = names.filter((name) => !removed.has(name.trim()));
  return remaining.length === 0 ? undefined : args.with(index, `${flag}${remaining.join(",")}`);
}

async function isNew(
  name: string,
  sources: readonly string[],
  { base, head, signal }: NewEngineOptions,
): Promise<boolean> {
  const [basePath, headPath] = [base, head].map((dir) => path.resolve(dir, name));
  const isFile = fs.existsSync(headPath!);
  const isExperiment = isFile && !SOURCE.test(name);
  if (isExperiment && fs.existsSync(basePath!)) return false;
  if (!isExperiment) {
    if (await isKnown(name, base, signal)) return false;
    // A name that is unknown in both versions is a typo, which the first run reports.
    if (!(await isKnown(name, head, signal))) return false;
    if (!isFile || fs.existsSync(basePath!)) return true;
  }
  const isHandWritten = /ts$/.test(name) || sources.includes(path.relative(head, headPath!));
  const origins = sources.filter((file) => isSourceFile(file, name));
  const hasSourceInBase = origins.some((file) => fs.existsSync(path.join(base, file)));
  if (isHandWritten || (origins.length > 0 && !hasSourceInBase)) return true;
  const advice =
    "commit the file, or use --build with a command that generates it in both versions";
  throw new GateError(
    "GATE_RUN",
    `after the build, ${name} exists in head but not in base; ${advice}`,
  );
}

async function isKnown(name: string, dir: string, signal: AbortSignal): Promise<boolean> {
  const program = fileURLToPath(new URL("./known-engine.ts", import.meta.url));
  const { code } = await runChild(process.execPath, [program, name], { cwd: dir, signal });
  return code !== UNKNOWN_ENGINE;
}

/** Compares file names without folders: `src/mine.ts` is the source of `dist/mine.js`. */
function isSourceFile(file: string, name: string): boolean {
  if (!SOURCE.test(file) && path.extname(file) !== path.extname(name)) return false;
  return path.parse(file).name === path.parse(name).name;
}

/** Tracked files below a folder, relative to it; empty without git. */
function listTrackedFiles(dir: string): readonly string[] {
  const { stdout } = spawnSync("git", ["ls-files", "-z"], { cwd: dir, encoding: "utf8" });
  return (stdout ?? "").split("\0").filter((file) => file !== "");
}

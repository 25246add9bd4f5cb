// Detects engines and experiments that are new in head, and so cannot be measured in base.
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
import { engineNames } from "../../../engines/registry.ts";
import { GateError, UNKNOWN_ENGINE } from "./gate-error.ts";
import { runChild } from "./versions.ts";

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
export async function wordsOfBase(
  words: readonly string[],
  options: NewEngineOptions,
): Promise<readonly string[] | undefined> {
  const { base, head, buildBase } = options;
  const [before, after] = [trackedFiles(base), trackedFiles(head)];
  const hasSource = (files: readonly string[], name: string) =>
    files.some((file) => isSourceOf(file, name));
  // git lists no files outside of a repository.
  const old = without(words, (name) => {
    return before.length > 0 && hasSource(after, name) && !hasSource(before, name);
  });
  if (old === undefined) return undefined;
  await buildBase();
  const added = new Set<string>();
  for (const name of measured(old)) if (await isNew(name, after, options)) added.add(name);
  return without(old, (name) => added.has(name));
}

/**
 * Returns the engines of an `engines` command that are not built in, or the experiment file of a
 * `run` command.
 */
function measured(words: readonly string[]): readonly string[] {
  if (words[0] === "run") return words.slice(1).filter((word) => /\.[a-z]\w*$/i.test(word));
  const list = words[engineList(words)] ?? "";
  const names = list.replace("--engines=", "").split(",");
  return names.map((name) => name.trim()).filter((name) => !engineNames().includes(name));
}

/**
 * Returns the index of the argument that holds the list in `--engines a,b` or `--engines=a,b`, or
 * -1 if there is none.
 */
function engineList(words: readonly string[]): number {
  const at = words.findIndex((word) => /^--engines(?:=|$)/.test(word));
  return words[at] === "--engines" ? at + 1 : at;
}

function without(
  words: readonly string[],
  isGone: (name: string) => boolean,
): readonly string[] | undefined {
  const gone = new Set(measured(words).filter(isGone));
  if (gone.size === 0) return words;
  if (words[0] === "run") return undefined;
  const at = engineList(words);
  const flag = words[at]!.startsWith("--engines=") ? "--engines=" : "";
  const names = words[at]!.slice(flag.length).split(",");
  const left = names.filter((name) => !gone.has(name.trim()));
  return left.length === 0 ? undefined : words.with(at, `${flag}${left.join(",")}`);
}

async function isNew(
  name: string,
  sources: readonly string[],
  { base, head, signal }: NewEngineOptions,
): Promise<boolean> {
  const [there, here] = [base, head].map((dir) => path.resolve(dir, name));
  const isFile = fs.existsSync(here!);
  const isExperiment = isFile && !SOURCE.test(name);
  if (isExperiment && fs.existsSync(there!)) return false;
  if (!isExperiment) {
    if (await isKnown(name, base, signal)) return false;
    // A name that is unknown in both versions is a typo, which the first run reports.
    if (!(await isKnown(name, head, signal))) return false;
    if (!isFile || fs.existsSync(there!)) return true;
  }
  const isWritten = /ts$/.test(name) || sources.includes(path.relative(head, here!));
  const origins = sources.filter((file) => isSourceOf(file, name));
  const isOld = origins.some((file) => fs.existsSync(path.join(base, file)));
  if (isWritten || (origins.length > 0 && !isOld)) return true;
  const cure = "commit the file, or use --build with a command that generates it in both versions";
  throw new GateError(
    "GATE_RUN",
    `after the build, ${name} exists in head but not in base; ${cure}`,
  );
}

async function isKnown(name: string, dir: string, signal: AbortSignal): Promise<boolean> {
  const program = fileURLToPath(new URL("./known-engine.ts", import.meta.url));
  const { code } = await runChild(process.execPath, [program, name], { cwd: dir, signal });
  return code !== UNKNOWN_ENGINE;
}

/** Compares file names without folders: `src/mine.ts` is the source of `dist/mine.js`. */
function isSourceOf(file: string, name: string): boolean {
  if (!SOURCE.test(file) && path.extname(file) !== path.extname(name)) return false;
  return path.parse(file).name === path.parse(name).name;
}

/** Tracked files below a folder, relative to it; empty without git. */
function trackedFiles(dir: string): readonly string[] {
  const { stdout } = spawnSync("git", ["ls-files", "-z"], { cwd: dir, encoding: "utf8" });
  return (stdout ?? "").split("\0").filter((file) => file !== "");
}

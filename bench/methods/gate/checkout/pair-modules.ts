// Makes each version load its own engines, policies and adapters, when a command of ringbench or
// its experiment file names them by a path into one version. Experiments, workloads and traces
// describe the work and not the code under test, so both versions may share them.

import fs from "node:fs";
import path from "node:path";
import { isBuiltInEngine } from "../../../../engines/registry.ts";
import { saveDerivedFile } from "../../../../engines/storage/save-file.ts";
import { GateError } from "../gate-error.ts";
import { SIDES, type Side } from "../round.ts";
import { findRingbenchEntry, isInside, measureRun, refuseFormerReleases } from "../versions.ts";
import { getBaseArgs, listMeasuredNames } from "./new-engines.ts";
import {
  checkOwnEngine,
  namesDriverFolder,
  provideDriverFolders,
  redirectDriverFolders,
} from "./pair-drivers.ts";
import { replaceTokens, splitPlainText } from "./path-search.ts";
import { readStamp, type VersionPair, watchFiles } from "./version-pair.ts";
import type { FoundPath } from "./version-paths.ts";

const MODULE_FILE = /\.(?:[cm]?[jt]sx?|node|so(?:\.\d+)*|dylib)$/;
const WORKLOAD_KEY = /^(?:--)?(?:workloads?|benchmarks)$/;

interface PreparedArgs {
  /** The arguments for head. */
  readonly args: readonly string[];
  /** The arguments for base, without the engines that it lacks; undefined if it lacks all. */
  readonly baseArgs: readonly string[] | undefined;
  readonly hasNewEngine: boolean;
}

/**
 * Builds both versions, and returns their arguments.
 *
 * @throws GateError GATE_VERSION if both versions would measure the same engine file
 */
export async function prepareModules(
  pair: VersionPair,
  given: readonly string[],
  tempDir: string,
): Promise<PreparedArgs> {
  const { signal } = pair.options;
  checkOwnEngine(pair, given);
  // Head is built before base is checked out inside head's folder, since head's compiler could
  // otherwise pick up base's files.
  await pair.build("head");
  await pair.checkouts.base.create(signal);
  // A clone of ringbench is refused before its build, but a package is installed only by the build.
  refuseFormerReleases(pair.paths.dirs);
  pair.noteIfIdentical();
  const listOverwritten = watchFiles(listModules(pair, "head", given).map(({ file }) => file));
  const args = redirectArgs(pair, given);
  const { base, head } = pair.paths.dirs;
  const known = await getBaseArgs(args, {
    base,
    head,
    signal,
    buildBase: () => pair.build("base"),
  });
  refuseFormerReleases(pair.paths.dirs);
  // The build may have created further counterparts.
  const redirect = (side: Side, list: readonly string[]) =>
    redirectExperiment(pair, side, redirectArgs(pair, list), tempDir);
  const prepared = {
    args: redirect("head", args),
    baseArgs: known && redirect("base", known),
    hasNewEngine: known !== args,
  };
  if (base !== head) for (const file of listOverwritten()) pair.borrowed.base.add(file);
  for (const side of SIDES) {
    for (const { foreign } of listModules(pair, side, prepared.baseArgs ?? [])) {
      if (foreign) pair.choose(side, foreign);
    }
  }
  await checkSharedModules(pair, tempDir);
  const listTexts = (side: Side, list: readonly string[] = []) =>
    list.map((arg, index) => readExperiment(pair, side, list, index) ?? arg);
  await provideDriverFolders(pair, {
    base: listTexts("base", prepared.baseArgs),
    head: listTexts("head", prepared.args),
  });
  return prepared;
}

/** Lists the code that a command names, as a side would find it. */
function listModules(pair: VersionPair, side: Side, args: readonly string[]): FoundPath[] {
  const texts = args.flatMap((arg, index) => {
    const experiment = readExperiment(pair, side, args, index);
    return [`${args[index - 1] ?? ""} ${arg}`, ...(experiment === undefined ? [] : [experiment])];
  });
  return texts.flatMap((text) => searchModules(pair, side, text));
}

/** Returns the arguments with relative paths for the modules that both versions have. */
function redirectArgs(pair: VersionPair, args: readonly string[]): readonly string[] {
  return args.map((arg, index) =>
    WORKLOAD_KEY.test(args[index - 1] ?? "") ? arg : redirectModules(pair, arg),
  );
}

/** Replaces an experiment file that names modules of a version with a copy in `tempDir`. */
function redirectExperiment(
  pair: VersionPair,
  side: Side,
  args: readonly string[],
  tempDir: string,
): readonly string[] {
  return args.map((arg, index) => {
    const text = readExperiment(pair, side, args, index);
    const redirected = text && redirectModules(pair, text);
    if (redirected === undefined || redirected === text) return arg;
    // The name of the file is the default title.
    const copy = path.join(fs.mkdtempSync(path.join(tempDir, "experiment-")), path.basename(arg));
    saveDerivedFile(copy, redirected);
    return copy;
  });
}

function readExperiment(pair: VersionPair, side: Side, args: readonly string[], index: number) {
  const file = path.resolve(pair.paths.dirs[side], args[index]!);
  if (args[0] !== "run" || index === 0 || readStamp(file) === undefined) return undefined;
  const isExperiment = index === 1 || /\.(?:ya?ml|json)$/i.test(file);
  return isExperiment ? fs.readFileSync(file, "utf8") : undefined;
}

function searchModules(pair: VersionPair, side: Side, text: string): FoundPath[] {
  return pair.searchText(side, text).filter(({ file, first, isComplete }) => {
    const isModule = MODULE_FILE.test(file) || fs.existsSync(path.join(file, "package.json"));
    const before = text.slice(0, first);
    const isComment = /(?:^|\s)#[^\n]*$/.test(before);
    return isComplete && isModule && !isComment && !endsInWorkload(before);
  });
}

/** Whether the last flag or setting in a text, other than `name`, is one that names workloads. */
function endsInWorkload(text: string): boolean {
  const keys = text.match(/(?<!\S)--[\w-]+|\w+(?=["']?:(?!\/))/g) ?? [];
  return WORKLOAD_KEY.test(keys.findLast((key) => key !== "name") ?? "");
}

function redirectModules(pair: VersionPair, original: string): string {
  return SIDES.reduce(
    (text, side) => {
      const replacements = searchModules(pair, side, text).flatMap(({ foreign, first, end }) => {
        if (!foreign?.hasCounterpart) return [];
        const relative = path.relative(pair.paths.dirs[side], pair.useCounterpart(side, foreign));
        return { first, end, text: relative.startsWith("../") ? relative : `./${relative}` };
      });
      return replaceTokens(text, splitPlainText(text), replacements);
    },
    redirectDriverFolders(pair, original),
  );
}

/**
 * Checks the modules that both versions load from one place. An adapter that loads the store from
 * its working directory fails in an empty folder, and so does a module that is no engine.
 *
 * @throws GateError GATE_VERSION for an engine that runs there, and so is the same for both
 */
async function checkSharedModules(pair: VersionPair, tempDir: string): Promise<void> {
  const files = new Set([...pair.borrowed.base, ...pair.borrowed.head]);
  if (pair.comparesVariables) return;
  for (const file of files) {
    if (!(await runsWithoutVersion(pair, file, tempDir))) continue;
    throw new GateError(
      "GATE_VERSION",
      `both versions would measure ${file}; name the engine by a path relative to the version, ` +
        "and use --build if it is generated",
    );
  }
}

async function runsWithoutVersion(pair: VersionPair, file: string, tempDir: string) {
  if (!MODULE_FILE.test(file)) return false;
  const dir = fs.mkdtempSync(path.join(tempDir, "empty-"));
  const args = ["engines", "--engines", file, "--benchmarks", "fillrandom", "--records", "10"];
  const env = { PWD: dir };
  const run = await measureRun({ dir, args, env, signal: pair.options.signal }).catch((error) => {
    if (!(error instanceof GateError)) throw error;
  });
  return run !== undefined;
}

/** @throws GateError GATE_VERSION if nothing that is measured comes from the versions */
export async function checkUsersCode(pair: VersionPair, args: readonly string[], tempDir: string) {
  if (!pair.hasSameEnvironment || gatesRingbench(pair)) return;
  // An experiment only names what is measured.
  const texts = args.map((arg, index) => readExperiment(pair, "head", args, index) ?? arg);
  if (texts.some((text) => namesDriverFolder(text) || namesOwnFile(pair, text))) return;
  // An adapter outside the versions may still load the store from its working directory.
  for (const { file } of texts.flatMap((text) => searchModules(pair, "head", text)))
    if (!(await runsWithoutVersion(pair, file, tempDir))) return;
  // The first run reports an engine or an experiment that does not exist.
  const { head } = pair.paths.dirs;
  if (listMeasuredNames(args).some((name) => !fs.existsSync(path.resolve(head, name)))) return;
  throw new GateError(
    "GATE_VERSION",
    `"${args.join(" ")}" runs no code of this project, so the gate would pass any change; run ` +
      "`ringbench new gate .` to connect your store, or name your benchmark with --command",
  );
}

/** Whether the versions are ringbench's source, or have installed different builds of it. */
function gatesRingbench({ paths }: VersionPair): boolean {
  const [base, head] = SIDES.map((side) => findRingbenchEntry(paths.dirs[side]));
  if (base === undefined || head === undefined) return false;
  if (base.endsWith(".ts") || head.endsWith(".ts")) return true;
  const [before, after] = [base, head].map((entry) => {
    const cwd = path.join(entry, "../../..");
    const files = fs.globSync("**/*.js", { cwd }).sort();
    return files.map((file) => fs.readFileSync(path.join(cwd, file), "latin1")).join();
  });
  return before !== after;
}

/** Whether a text names a file or an installed package of a version. */
function namesOwnFile(pair: VersionPair, text: string): boolean {
  const roots = SIDES.flatMap((side) => pair.paths.listOwnRoots(side));
  // A plain word may be the name of a file by chance, and a folder may only be for the data.
  const hasFile = pair.searchText("head", text).some(({ text: word, file }) => {
    if (!/[./]/.test(word) || readStamp(file) === undefined) return false;
    return roots.some((root) => isInside(root, fs.realpathSync(file)));
  });
  const isPackage = (word: string) => {
    if (word === "ringbench" || isBuiltInEngine(word)) return false;
    return fs.existsSync(path.join(pair.paths.dirs.head, "node_modules", word, "package.json"));
  };
  return hasFile || (text.match(/@?\w[\w./-]*/g) ?? []).some(isPackage);
}

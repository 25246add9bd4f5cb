// Finds the scripts and the data that a command may reach in its version without measuring it.

import fs from "node:fs";
import path from "node:path";
import { saveDerivedFile } from "../../../../engines/storage/save-file.ts";
import {
  type Environment,
  readStamp,
  type VersionPair,
} from "../../../methods/gate/checkout/version-pair.ts";
import type { ForeignPath } from "../../../methods/gate/checkout/version-paths.ts";
import type { Side } from "../../../methods/gate/round.ts";

const CODE_EXTENSIONS = new Set(
  (
    "sh bash zsh py pyc rb pl php lua r jl js mjs cjs jsx ts mts cts tsx wasm node go rs zig nim " +
    "c h cc cpp cxx hpp o a so dylib java kt scala clj class jar cs fs dll swift hs ml ex exs erl"
  ).split(" "),
);
/** A larger file is rather a binary or a bundle than a script. */
const SCRIPT_BYTES_MAX = 64 * 1024;
/** Larger files are compared by their size alone. */
const COMPARED_BYTES_MAX = 16e6;
const UNVISITED_FOLDERS = [".git", "node_modules"];
/** These programs read their commands from a file that the command line does not name. */
const TASK_FILES: readonly (readonly [program: RegExp, names: readonly string[]])[] = [
  [/\bg?make\b/, ["GNUmakefile", "makefile", "Makefile"]],
  [/\b(?:npm|pnpm|yarn|bun)\b/, ["package.json"]],
  [/\bjust\b/, ["justfile", "Justfile"]],
];

/** Whether a regular file has the name of source code, or is a program. */
export function isCode(file: string): boolean {
  if (readStamp(file) === undefined) return false;
  const extension = path.extname(file).slice(1).toLowerCase();
  if (CODE_EXTENSIONS.has(extension)) return true;
  // A binary may have any extension, as in store.test or libstore.so.1.
  const isExecutable = (fs.statSync(file).mode & 0o111) !== 0;
  return isExecutable && (extension === "" || readScript(file) === undefined);
}

/** Returns undefined unless the file is a small text. */
export function readScript(file: string): string | undefined {
  const bytes = readSmallFile(file, SCRIPT_BYTES_MAX);
  if (bytes === undefined || bytes.includes("\0")) return undefined;
  return Buffer.from(bytes, "latin1").toString();
}

/** Unlike a link, a copy cannot lead a script back to its version. */
export function copyScript(from: string, to: string): void {
  fs.mkdirSync(path.dirname(to), { recursive: true });
  saveDerivedFile(to, fs.readFileSync(from));
  fs.chmodSync(to, fs.statSync(from).mode);
}

/** Lists the programs that the words of a command might find on the PATH. */
export function listPrograms(command: string, env: Environment): string[] {
  const searchPath = env.PATH ?? process.env.PATH ?? "";
  const dirs = searchPath.split(path.delimiter).filter((dir) => path.isAbsolute(dir));
  return [...new Set(command.match(/[\w.+-]+/g))].flatMap(
    (word) => dirs.map((dir) => path.join(dir, word)).find((name) => readStamp(name)) ?? [],
  );
}

function readSmallFile(file: string, bytesMax: number): string | undefined {
  try {
    return fs.statSync(file).size > bytesMax ? undefined : fs.readFileSync(file, "latin1");
  } catch {
    return undefined;
  }
}

function isSameFile(a: string, b: string): boolean {
  if (readStamp(a) === undefined || readStamp(b) === undefined) return false;
  if (fs.statSync(a).size !== fs.statSync(b).size) return false;
  return readSmallFile(a, COMPARED_BYTES_MAX) === readSmallFile(b, COMPARED_BYTES_MAX);
}

/** Lists the files at or below a relative path that are no code, and the same in both versions. */
export function listCommonData(pair: VersionPair, name: string): string[] {
  const base = path.join(pair.paths.dirs.base, name);
  const head = path.join(pair.paths.dirs.head, name);
  if (UNVISITED_FOLDERS.includes(path.basename(name))) return [];
  try {
    if (!fs.lstatSync(base).isDirectory() || !fs.existsSync(head)) {
      return !isCode(base) && isSameFile(base, head) ? [name] : [];
    }
    return fs.readdirSync(base).flatMap((entry) => listCommonData(pair, path.join(name, entry)));
  } catch {
    // A file that base lacks, or that belongs to another user, is no common input.
    return [];
  }
}

/**
 * Records as borrowed the paths into another version that stand in the scripts of a command, where
 * the gate cannot replace them. Returns these scripts, and those that call them.
 */
export function findPinnedScripts(
  pair: VersionPair,
  side: Side,
  command: string,
  visited = new Set<string>(),
): string[] {
  const mayBeMeasured = ({ source, counterpart, hasCounterpart }: ForeignPath) =>
    isCode(source) || (hasCounterpart && !isSameFile(source, counterpart));
  const named = pair
    .searchCommand(side, command)
    .map(({ file, foreign }) => (foreign?.hasCounterpart ? foreign.counterpart : file));
  const taskFiles = TASK_FILES.filter(([program]) => program.test(command)).flatMap(([, names]) =>
    names.map((name) => path.join(pair.paths.dirs[side], name)),
  );
  return [...named.filter(isCode), ...taskFiles].flatMap((script) => {
    if (visited.has(script)) return [];
    visited.add(script);
    const text = readScript(script);
    if (text === undefined) return [];
    const pinned = pair.searchCommand(side, text).flatMap(({ foreign, isComplete, isOutput }) => {
      return foreign && isComplete && !isOutput && mayBeMeasured(foreign) ? foreign.source : [];
    });
    for (const source of pinned) {
      const name = path.basename(script);
      const note = `${name} of ${side} names ${source}, which is in another version`;
      pair.borrow(side, source, "named", note);
    }
    const called = findPinnedScripts(pair, side, text, visited);
    return pinned.length + called.length > 0 ? [script, ...called] : [];
  });
}

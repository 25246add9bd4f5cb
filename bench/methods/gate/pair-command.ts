// Prepares both versions for the benchmark of another tool, so that each measures its own code.
//
//  1. Build head, and then base.
//  2. Replace each path into another version with a variable, which has a value for each side.
//  3. If both still share a file that could be the measured code, run the command once in an empty
//     folder. A script that measures its working directory fails there. One that succeeds would
//     report the same for both versions, so the gate refuses it.

import fs from "node:fs";
import path from "node:path";
import { formatFirstNames, quoteShellArg } from "../../../reports/text/format.ts";
import { createExternalMeasurer, type ExternalCommand, isolateCargo } from "./external-command.ts";
import { GateError } from "./gate-error.ts";
import { expandTokens, type Replacement, replaceTokens, splitShellText } from "./path-search.ts";
import type { Side } from "./round.ts";
import { type Environment, readStamp, type VersionPair, watchFiles } from "./version-pair.ts";
import { resolveLinks } from "./version-paths.ts";

const SIDES = ["base", "head"] as const;

interface PreparedCommand extends ExternalCommand {
  readonly versions: Readonly<Record<Side, { readonly dir: string; readonly env: Environment }>>;
}

/**
 * @param tempDir a folder outside both versions
 * @throws GateError GATE_VERSION if both versions would measure the same code
 */
export async function prepareCommand(
  pair: VersionPair,
  given: ExternalCommand,
  tempDir: string,
): Promise<PreparedCommand> {
  const getCargoEnv = (side: Side) => {
    const { dir, worktree } = pair.checkouts[side];
    // The user's own checkout keeps its configuration, and with it its cached builds.
    return worktree || side === "base" ? isolateCargo(worktree ?? dir, dir) : {};
  };
  for (const side of SIDES) await pair.checkouts[side].create(pair.options.signal);
  pair.noteIfIdentical();
  // The variables apply to the build too, or a tool would rebuild at its first run.
  await pair.build("head", getCargoEnv("head"));
  const listOverwritten = watchFiles(pair.searchCommand("head", given.command).map((p) => p.file));
  await pair.build("base", getCargoEnv("base"));
  if (pair.paths.dirs.base !== pair.paths.dirs.head) {
    for (const file of listOverwritten()) pair.borrowed.base.add(file);
  }
  const { command, variables } = redirectCommand(pair, given);
  const prepare = (side: Side) => {
    const env = { ...pair.createEnvironment(side, getCargoEnv(side)), ...variables[side] };
    borrowPrograms(pair, side, command, env.PATH ?? process.env.PATH ?? "");
    return { dir: pair.checkouts[side].dir, env };
  };
  const resultFile = given.resultFile && redirectResultFile(pair, given.resultFile);
  const versions = { base: prepare("base"), head: prepare("head") };
  const prepared = { ...given, command, resultFile, versions };
  // With different variables, one program may well measure two things.
  if (pair.hasSameEnvironment) {
    for (const side of SIDES) await checkOwnCode(pair, side, prepared, tempDir);
  }
  return prepared;
}

function redirectCommand(pair: VersionPair, { command, resultFile }: ExternalCommand) {
  const tokens = splitShellText(command);
  // The result file is moved aside before each run.
  const absent = resultFile && resolveLinks(path.resolve(pair.paths.dirs.head, resultFile));
  const found = SIDES.map((side) => pair.searchCommand(side, command, absent));
  const spans = found.flat().filter(({ foreign }) => foreign !== undefined);
  const variables: Record<Side, Record<string, string>> = { base: {}, head: {} };
  const replacements: Replacement[] = [];
  for (const { first, end } of spans.sort((a, b) => a.first - b.first)) {
    if (first < (replacements.at(-1)?.end ?? 0)) continue;
    const name = `RINGBENCH_PATH_${replacements.length + 1}`;
    replacements.push({ first, end, text: `"$${name}"` });
    for (const [index, side] of SIDES.entries()) {
      const { foreign, file } = found[index]!.find((p) => p.first === first && p.end === end) ?? {};
      const env = { ...process.env, ...pair.options.env[side], PWD: pair.paths.dirs[side] };
      const text = expandTokens(tokens.slice(first, end), env);
      const chosen = foreign ? pair.choose(side, foreign) : (file ?? text);
      // A final slash matters to cp and rsync.
      variables[side][name] = text.endsWith("/") ? path.join(chosen, "/") : chosen;
    }
  }
  if (replacements.length > 0 && command.includes("<<")) {
    const problem = `--command has a here-document, and the path ${spans[0]!.file} of one version`;
    throw new GateError("GATE_VERSION", `${problem}; write a path relative to the version`);
  }
  return { command: replaceTokens(command, tokens, replacements), variables };
}

/** Follows the command, which writes to the counterpart of the file's folder if there is one. */
function redirectResultFile(pair: VersionPair, resultFile: string): string {
  const file = path.resolve(pair.paths.dirs.head, resultFile);
  let dir = path.dirname(file);
  while (!fs.existsSync(dir)) dir = path.dirname(dir);
  if (!path.isAbsolute(resultFile) && !resultFile.startsWith("../")) return resultFile;
  for (const side of SIDES) {
    const foreign = pair.paths.findForeign(side, dir);
    if (!foreign?.hasCounterpart) continue;
    const counterpart = path.join(foreign.counterpart, path.relative(dir, file));
    return path.relative(pair.paths.dirs[side], counterpart);
  }
  return resultFile;
}

/** A word of the command may be a program of another version that the PATH leads to. */
function borrowPrograms(pair: VersionPair, side: Side, command: string, searchPath: string): void {
  const dirs = searchPath.split(path.delimiter).filter((dir) => path.isAbsolute(dir));
  for (const word of new Set(command.match(/[\w.+-]+/g))) {
    const file = dirs.map((dir) => path.join(dir, word)).find((name) => readStamp(name));
    if (file !== undefined && pair.paths.findForeign(side, file)) pair.borrowed[side].add(file);
  }
}

/** A script that ignores errors may print a result although it has found nothing to measure. */
const MISSING_FILE = /no such file|not found|cannot open|ENOENT/i;

async function checkOwnCode(
  pair: VersionPair,
  side: Side,
  prepared: PreparedCommand,
  tempDir: string,
): Promise<void> {
  if (pair.borrowed[side].size === 0) return;
  const [dir, log] = [path.join(tempDir, `empty-${side}`), path.join(tempDir, `${side}.log`)];
  fs.mkdirSync(dir);
  const empty = (text: string) =>
    pair.paths.listOwnRoots(side).reduce((result, root) => result.split(root).join(dir), text);
  const entries = Object.entries(prepared.versions[side].env);
  const env = Object.fromEntries(
    entries.map(([name, text]) => [name, pair.borrowed[side].has(text) ? text : empty(text)]),
  );
  // npx would otherwise download the program that it misses (npm-exec(1)).
  const version = { dir, env: { ...env, LC_ALL: "C", npm_config_yes: "false" } };
  const shared = formatFirstNames([...pair.borrowed[side]]);
  pair.options.warn(`checking in an empty folder that ${shared} is not the measured code`);
  const measure = createExternalMeasurer({
    ...prepared,
    command: `exec 2>>${quoteShellArg(log)}\n${prepared.command}`,
    versions: { base: version, head: version },
    signal: pair.options.signal,
    warn: () => {},
  });
  try {
    if ((await measure(SIDES, { round: 1, runs: 1 })) === undefined) return;
  } catch (error) {
    if (error instanceof GateError) return;
    throw error;
  }
  if (MISSING_FILE.test(fs.readFileSync(log, "utf8"))) return;
  throw new GateError(
    "GATE_VERSION",
    `both versions would measure ${shared}, since --command succeeds even in an empty folder; ` +
      "make it measure its working directory, or let --build create that file in each version, " +
      "and name it by a relative path",
  );
}

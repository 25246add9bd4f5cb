// Prepares both versions for the benchmark of another tool, so that each measures its own code.
//
//  1. Build head, and then base.
//  2. Replace each path into another version with a variable, which has a value for each side.
//  3. Probe the command without the version's code (pair-probe.ts), and its single steps too if
//     both versions still share a file that could be the measured code.
//  4. List the shared code that is still in doubt (pair-doubts.ts).

import fs from "node:fs";
import path from "node:path";
import { isIgnored, isTracked } from "../../../methods/gate/checkout/git.ts";
import {
  expandTokens,
  type Replacement,
  replaceTokens,
  splitShellText,
} from "../../../methods/gate/checkout/path-search.ts";
import { type VersionPair, watchFiles } from "../../../methods/gate/checkout/version-pair.ts";
import { resolveLinks } from "../../../methods/gate/checkout/version-paths.ts";
import { GateError } from "../../../methods/gate/gate-error.ts";
import { SIDES, type Side } from "../../../methods/gate/round.ts";
import { isInside } from "../../../methods/gate/versions.ts";
import {
  createExternalMeasurer,
  type ExternalCommand,
  isolateCargo,
  type PreparedCommand,
} from "./external-command.ts";
import { listDoubts, listEditableInstalls } from "./pair-doubts.ts";
import {
  copyScript,
  findPinnedScripts,
  isCode,
  listCommonData,
  listPrograms,
} from "./pair-files.ts";
import { probeCommand, probeSteps, probeUnsharedCommand, searchStep } from "./pair-probe.ts";

/**
 * @param tempDir a folder outside both versions
 * @throws GateError GATE_VERSION if both versions would measure the same code
 */
export async function prepareCommand(
  pair: VersionPair,
  given: ExternalCommand,
  tempDir: string,
): Promise<PreparedCommand & { readonly doubts: readonly string[] }> {
  const getCargoEnv = (side: Side) => {
    const { dir, worktree } = pair.checkouts[side];
    // The user's own checkout keeps its configuration, and with it its cached builds.
    return worktree || side === "base" ? isolateCargo(worktree ?? dir, dir) : {};
  };
  for (const side of SIDES) await pair.checkouts[side].create(pair.options.signal);
  pair.noteIfIdentical();
  // The variables apply to the build too, or a tool would rebuild at its first run.
  await pair.build("head", getCargoEnv("head"));
  const listOverwritten = watchFiles([
    ...pair.searchCommand("head", given.command).map(({ file }) => file),
    ...listPrograms(given.command, pair.options.env.head),
  ]);
  await pair.build("base", getCargoEnv("base"));
  const overwritten = pair.paths.dirs.base === pair.paths.dirs.head ? [] : listOverwritten();
  for (const file of overwritten)
    pair.borrow("base", file, "overwritten", `both builds write to ${file}`);
  const { command, variables } = redirectCommand(pair, given);
  const prepare = (side: Side) => {
    const env = { ...pair.createEnvironment(side, getCargoEnv(side)), ...variables[side] };
    for (const file of listPrograms(command, env)) {
      if (pair.paths.findForeign(side, file)) pair.borrowed[side].add(file);
    }
    return { dir: pair.checkouts[side].dir, env };
  };
  const resultFile = given.resultFile && redirectResultFile(pair, given.resultFile);
  const versions = { base: prepare("base"), head: prepare("head") };
  const prepared = { ...given, command, resultFile, versions };
  const isStated = (file: string) =>
    given.shared?.some((stated) => isInside(resolveLinks(stated), resolveLinks(file)));
  const doubts: string[] = [];
  for (const side of SIDES) {
    const scripts = findPinnedScripts(pair, side, given.command);
    const dir = nameProbeFolder(pair, side, tempDir);
    const probe = { pair, side, prepared, dir };
    if (!pair.comparesVariables) doubts.push(...listEditableInstalls(probe));
    for (const file of pair.borrowed[side]) if (isStated(file)) pair.borrowed[side].delete(file);
    if (pair.borrowed[side].size === 0) continue;
    // No variable can tell the versions apart if one build has replaced the other.
    if (overwritten.length === 0 && pair.comparesVariables) continue;
    const isBuilt = overwritten.length > 0 || [...pair.borrowed[side]].some(isIgnored);
    // A new script may be a mere driver, to which a file that looks like data is the measured code.
    const inputs = isBuilt
      ? [pair.paths.dirs[side]]
      : pair.searchCommand(side, given.command).map(({ file }) => file);
    fillProbeFolder(pair, side, dir, { inputs, scripts });
    await probeCommand(probe);
    await checkBuildStep(pair, side, given.command, prepared);
    await probeSteps(probe, (step) => {
      const named = searchStep(probe, step).map(({ file, foreign }) => foreign?.source ?? file);
      const files = [...named, ...listPrograms(step, versions[side].env)];
      const namesShared = files.some((file) => pair.borrowed[side].has(file));
      return namesShared || findPinnedScripts(pair, side, step).length > 0;
    });
    doubts.push(...(await listDoubts(probe)));
  }
  const namesVersion = command !== given.command || doubts.length > 0;
  if (!namesVersion) await checkNeedsVersion(pair, prepared, tempDir);
  return { ...prepared, doubts: [...new Set(doubts)].filter((file) => !isStated(file)) };
}

async function checkNeedsVersion(pair: VersionPair, prepared: PreparedCommand, tempDir: string) {
  if (!pair.hasSameEnvironment || SIDES.some((side) => pair.borrowed[side].size > 0)) return;
  // Only base has its own values for the inherited variables, which the probe must redirect too.
  const dir = nameProbeFolder(pair, "base", tempDir);
  fs.mkdirSync(dir, { recursive: true });
  await probeUnsharedCommand({ pair, side: "base", prepared, dir });
}

/** The folder is as deep as the version's, so that `cd ../.. && rm -r build` stays in ours. */
function nameProbeFolder(pair: VersionPair, side: Side, tempDir: string): string {
  return path.join(tempDir, `probe-${side}`, pair.paths.dirs[side].replace(/[^/]+/g, "_"));
}

function redirectCommand(pair: VersionPair, { command, resultFile }: ExternalCommand) {
  const tokens = splitShellText(command);
  // The result file is moved aside before each run.
  const absent = resultFile && resolveLinks(path.resolve(pair.paths.dirs.head, resultFile));
  const found = SIDES.map((side) => pair.searchCommand(side, command, absent));
  const spans = found.flat().filter(({ foreign }) => foreign !== undefined);
  // A log holds no code, so both versions write to the one that the user named.
  const outputs = spans.flatMap(({ word, isOutput }) => {
    return isOutput && fs.existsSync(path.dirname(word)) && resolveLinks(word) !== absent
      ? word
      : [];
  });
  const variables: Record<Side, Record<string, string>> = { base: {}, head: {} };
  const replacements: Replacement[] = [];
  for (const { first, end, word, file: shown } of spans.sort((a, b) => a.first - b.first)) {
    if (first < (replacements.at(-1)?.end ?? 0)) continue;
    const span = tokens.slice(first, end);
    const values = SIDES.map((side, index) => {
      const own = found[index]!.find((p) => p.first === first && p.end === end);
      const env = { ...process.env, ...pair.options.env[side], PWD: pair.paths.dirs[side] };
      const text = own?.text ?? expandTokens(span, env);
      const isChosen = own?.foreign && !outputs.includes(word);
      const chosen = isChosen ? pair.choose(side, own.foreign) : (own?.file ?? text);
      // A final slash matters to cp and rsync.
      return text.endsWith("/") ? path.join(chosen, "/") : chosen;
    });
    // A path that already leads both versions to their files stays as it is.
    const literal = expandTokens(span, {});
    const isLiteral = path.isAbsolute(literal) && span.every(({ variable }) => !variable);
    if (isLiteral && values.every((v) => resolveLinks(v) === resolveLinks(literal))) continue;
    if (/<<.*\n/.test(command.slice(0, span[0]!.start))) {
      const problem = `--command has a here-document, and the path ${shown} of one version`;
      throw new GateError("GATE_VERSION", `${problem}; write a path relative to the version`);
    }
    const name = `RINGBENCH_PATH_${replacements.length + 1}`;
    replacements.push({ first, end, text: `"$${name}"` });
    for (const [index, side] of SIDES.entries()) variables[side][name] = values[index]!;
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

/**
 * Gives the command what it needs besides the measured code, since a failure for lack of that would
 * prove nothing: the unchanged data among `inputs`, and the scripts that lead to another version.
 */
function fillProbeFolder(
  pair: VersionPair,
  side: Side,
  dir: string,
  { inputs, scripts }: Record<"inputs" | "scripts", readonly string[]>,
): void {
  const own = pair.paths.dirs[side];
  const listNames = (files: readonly string[]) =>
    files.filter((file) => isInside(own, file)).map((file) => path.relative(own, file));
  fs.mkdirSync(dir, { recursive: true });
  const copied = listNames(scripts);
  const data = listNames(inputs).flatMap((name) => listCommonData(pair, name));
  // A Makefile counts as data too, and its copy must not be written through a link.
  for (const name of new Set(data).difference(new Set(copied))) {
    fs.mkdirSync(path.dirname(path.join(dir, name)), { recursive: true });
    fs.symlinkSync(path.join(own, name), path.join(dir, name));
  }
  for (const name of copied) copyScript(path.join(own, name), path.join(dir, name));
}

/**
 * In `make && /head/build/bench`, the first step fails without the code, but the second still
 * measures head. It shows in that a real run creates the counterpart of the shared program.
 */
async function checkBuildStep(
  pair: VersionPair,
  side: Side,
  command: string,
  prepared: PreparedCommand,
): Promise<void> {
  if (!/&&|;|\n./.test(command)) return;
  const programs = pair.searchCommand(side, command).flatMap(({ foreign }) => {
    if (foreign === undefined || foreign.hasCounterpart) return [];
    return isCode(foreign.source) && !isTracked(foreign.source) ? foreign : [];
  });
  if (programs.length === 0) return;
  const { signal, warn } = pair.options;
  const measure = createExternalMeasurer({ ...prepared, signal, warn });
  await measure(SIDES, { round: 1, runs: 1 });
  const built = programs.find(({ source }) => pair.paths.findForeign(side, source)?.hasCounterpart);
  if (built === undefined) return;
  throw new GateError(
    "GATE_VERSION",
    `both versions would measure ${built.source}, although --command creates that file in ` +
      `${side} too; name it by a relative path, or move the step that creates it to --build`,
  );
}

// Reconstructs the command that produced a result, so that `run RESULT` can rerun it.
//
//  1. The result may come from an untrusted source. It therefore never controls output paths or
//     network addresses, and the user must explicitly allow any program that it would run.
//  2. Engines get the default settings that they had when the result was recorded.

import path from "node:path";
import type { Command } from "commander";
import { listGivenFlags, OUTPUT_AND_DATA_FLAGS } from "../../../cli/flags/given-flags.ts";
import { SavedCommand } from "../../../cli/flags/saved-command.ts";
import type { NextCommand } from "../../../cli/program.ts";
import type { EarlierResult } from "../../../methods/experiment/earlier-result.ts";
import { listSettingCode, listUserCode } from "../../../plan/user-code.ts";
import { parseVariant, SETTING_PATTERN } from "../../../spec/engine-list.ts";
import { normaliseFlag } from "../../../spec/names.ts";
import { isLocalStoreName } from "../../../spec/store-addresses.ts";
import { findWorkloadKind } from "../../../spec/workload-source.ts";
import { YamlSource } from "../../../spec/yaml-source.ts";
import { isWorkloadFile } from "../../../system/input/workload-file.ts";
import { UsageError } from "../../../system/usage.ts";
import type { ChangedDefaults } from "./changed-defaults.ts";
import { refuseAddresses, refuseCode } from "./refusals.ts";

/** Commands whose results can be rerun. Other commands may have flags whose values are programs. */
const RERUNNABLE_COMMANDS = ["choose", "engines", "quorum", "start", "ycsb load", "ycsb run"];

/** Commands that accept `--setting`. */
const COMMANDS_WITH_SETTING = ["choose", "engines"];

/** Flags of `run` that concern the result itself; they are not passed to the rerun command. */
const RESULT_FLAGS = ["allow-code", "allow-commands", "supply"];

type Flags = Readonly<Record<string, unknown>>;

interface Permissions {
  readonly allowCode?: true;
  readonly allowCommands?: true;
}

export function isCommandResult({ experiment }: Pick<EarlierResult, "experiment">): boolean {
  return RERUNNABLE_COMMANDS.some((commandName) => commandName in experiment);
}

interface RerunOptions {
  readonly text: string;
  readonly by: Command;
  readonly out: string;
  readonly defaults: ChangedDefaults;
}

/**
 * Returns the command that reruns a result. Throws UsageError if the result contains addresses,
 * code or programs that are not allowed.
 *
 * @param text the result's experiment, as JSON
 * @param by the `run` command, whose flags override those of the result
 * @param out folder for data that is kept after the command
 * @param defaults the former values of engine defaults that have changed since
 */
export function createRerunCommand(
  file: string,
  earlier: EarlierResult,
  { text, by: runCommand, out, defaults }: RerunOptions,
): NextCommand {
  const experiment: Readonly<Record<string, Flags>> = JSON.parse(text);
  const commandName = RERUNNABLE_COMMANDS.find((each) => each in experiment)!;
  const overrides = listGivenFlags(runCommand).filter(([name]) => !RESULT_FLAGS.includes(name));
  const isOverridden = (name: string) => overrides.some(([each]) => each === name);
  const kept = Object.entries(experiment[commandName]!).filter(([name]) => {
    // A name with other characters could smuggle in a different flag.
    return /^[\w-]+$/.test(name) && !OUTPUT_AND_DATA_FLAGS.includes(name) && !isOverridden(name);
  });
  const flags = withSettings(commandName, Object.fromEntries(kept), defaults);
  refuseAddresses(file, findNodeAddresses(commandName, flags), true);
  refuseAddresses(
    file,
    splitLists(flags.store).filter((item) => !isLocalStoreName(item)),
  );
  refusePrograms(file, flags, runCommand.opts<Permissions>());
  const createNextCommand = (
    name: string,
    commandFlags: Flags,
    extraFlags: typeof overrides,
  ): NextCommand => {
    const source = new YamlSource(JSON.stringify({ [name]: commandFlags }), "failsafe");
    const saved = SavedCommand.fromSource(file, source, extraFlags)!;
    const locate = (message: string) => `${file}: ${message}`;
    return { commandName: name, locate, toArgs: (command) => saved.toArgs(command) };
  };
  if (!commandName.startsWith("ycsb"))
    return { ...createNextCommand(commandName, flags, overrides), earlier };
  // YCSB's `-p name=value` properties, without those that would write files.
  const p = [flags.p ?? []]
    .flat()
    .map(String)
    .filter((text) => !OUTPUT_FILE_PROPERTY.test(text));
  const [store = flags.store] = overrides.flatMap(([name, values]) =>
    name === "store" ? values : [],
  );
  const dirFlag = store === undefined ? { dir: path.join(out, "data") } : {};
  const rerun = {
    ...createNextCommand(commandName, { ...flags, ...dirFlag, p }, overrides),
    earlier,
  };
  // If the command starts the database, it also loads it, so no separate load is needed.
  if (commandName === "ycsb load" || isLocalStoreName(String(store))) return rerun;
  const loadFlags = Object.entries({ ...flags, ...dirFlag, p }).flatMap(([name, value]) => {
    // All runs of a list of values use the same records, so the load uses the first value.
    const firstValue = Array.isArray(value) && name !== "p" ? value[0] : value;
    return LOAD_FLAGS.has(name) ? [[name, firstValue]] : [];
  });
  const storeOverride = overrides.filter(([name]) => name === "store");
  return {
    ...rerun,
    before: createNextCommand("ycsb load", Object.fromEntries(loadFlags), storeOverride),
  };
}

/**
 * Adds the former defaults as `--setting` flags. Throws UsageError if the command has no such flag.
 */
function withSettings(commandName: string, flags: Flags, defaults: ChangedDefaults): Flags {
  const given = [flags.setting ?? []].flat().map(String);
  const formerDefaults = [...defaults].flatMap(([engine, settings]) => {
    const all = Object.entries(settings).map(([name, value]) => [`${engine}.${name}=`, value]);
    return all.filter(([name]) => !given.some((each) => each.startsWith(String(name))));
  });
  if (formerDefaults.length === 0) return flags;
  const setting = formerDefaults.map((each) => each.join(""));
  if (COMMANDS_WITH_SETTING.includes(commandName))
    return { ...flags, setting: [...given, ...setting] };
  const problem =
    "engine defaults have changed since this result, and " +
    `${commandName} does not accept engine settings`;
  throw new UsageError(`${problem}: the result used ${setting.join(", ")}`);
}

/** Properties of YCSB that name files to write. */
const OUTPUT_FILE_PROPERTY = /^\s*(exportfile|hdrhistogram\.(fileoutput|output\.path))\s*=/;

/** Flags that `ycsb run` shares with the `ycsb load` that precedes it. */
const LOAD_FLAGS = new Set([
  ...["engine", "dir", "p", "preset", "durability", "cache", "memory", "store"],
  ...["nodes", "n", "conflicts", "r", "w", "level", "fan-out", "hedge", "repair", "digests"],
]);

/**
 * Throws UsageError for code and programs that are not allowed. `rival` holds the command lines of
 * external benchmark programs.
 */
function refusePrograms(
  file: string,
  { engines, engine, benchmarks, workload, setting, rival = [] }: Flags,
  { allowCode, allowCommands }: Permissions,
): void {
  if (allowCode !== true) {
    const variants = splitLists(engines, engine).map((entry) => {
      return parseVariant(normaliseFlag("engines", entry));
    });
    const code = variants.flatMap((each) => listUserCode(each.engine, each.settings));
    const listNames = (list: unknown) => splitLists(list).map((name) => name.trim());
    const files = [
      ...listNames(benchmarks).filter(isWorkloadFile),
      ...listNames(workload).filter((name) => findWorkloadKind(name) === "code"),
    ];
    refuseCode([...code, ...findSettingModules(setting), ...files]);
  }
  const programs = [rival].flat();
  if (programs.length === 0 || allowCommands === true) return;
  const problem = `${file} would run ${programs.join(", ")}`;
  throw new UsageError(`${problem}: use --allow-commands if you trust it`);
}

/** Lists the user-supplied modules that `--setting` refers to. */
function findSettingModules(setting: unknown): string[] {
  // The command will read LSM.compaction as lsm.compaction, and load its module.
  const texts = [setting ?? []].flat().map((text) => normaliseFlag("setting", String(text)));
  return texts.flatMap((text) => {
    const [, engine, name, values] = SETTING_PATTERN.exec(text) ?? [];
    return engine === undefined ? [] : listSettingCode(engine, { [name!]: splitLists(values) });
  });
}

function findNodeAddresses(commandName: string, { cluster, target }: Flags): string[] {
  // Only `quorum` accepts addresses in --target. Elsewhere it is a name, or a rate for `ycsb`.
  const nodes =
    commandName === "quorum" ? splitLists(target).filter((item) => item.includes(":")) : [];
  return [...splitLists(cluster), ...nodes];
}

function splitLists(...values: readonly unknown[]): string[] {
  return values.flatMap((value) => [value ?? []].flat().flatMap((item) => String(item).split(",")));
}

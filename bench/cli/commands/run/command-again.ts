// Reconstructs the command that produced a result, so that `run RESULT` can rerun it.
//
//  1. The result may come from an untrusted source. It therefore never controls output paths or
//     network addresses, and the user must explicitly allow any program that it would run.
//  2. Engines get the default settings that they had when the result was recorded.

import path from "node:path";
import type { Command } from "commander";
import {
  type EarlierResult,
  refuseAddresses,
  refuseCode,
} from "../../../methods/experiment/earlier-result.ts";
import type { ChangedDefaults } from "../../../plan/engine-defaults.ts";
import { codeOf } from "../../../plan/user-code.ts";
import { isStarted } from "../../../run/started-servers.ts";
import { parseVariant } from "../../../spec/engine-list.ts";
import { Source } from "../../../spec/yaml-source.ts";
import { UsageError } from "../../../system/usage.ts";
import { ALL_OUTPUTS, flagsOf } from "../../flags/given-flags.ts";
import { SavedCommand } from "../../flags/saved-command.ts";
import type { NextCommand } from "../../program.ts";

/** Commands whose results can be rerun. Other commands may have flags whose values are programs. */
const REPEATED = ["choose", "engines", "quorum", "start", "ycsb load", "ycsb run"];

/** Commands that accept `--setting`. */
const SETTABLE = ["choose", "engines"];

/** Flags of `run` that grant permissions to a result; they are not passed to the rerun command. */
const PERMISSIONS = ["allow-code", "allow-commands"];

type Flags = Readonly<Record<string, unknown>>;

interface Permissions {
  readonly allowCode?: true;
  readonly allowCommands?: true;
}

export function isOfCommand({ experiment }: Pick<EarlierResult, "experiment">): boolean {
  return REPEATED.some((verb) => verb in experiment);
}

interface Again {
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
export function commandAgain(
  file: string,
  earlier: EarlierResult,
  { text, by, out, defaults }: Again,
): NextCommand {
  const experiment: Readonly<Record<string, Flags>> = JSON.parse(text);
  const verb = REPEATED.find((each) => each in experiment)!;
  const over = flagsOf(by).filter(([name]) => !PERMISSIONS.includes(name));
  const isOver = (name: string) => over.some(([each]) => each === name);
  const kept = Object.entries(experiment[verb]!).filter(([name]) => {
    // A name with other characters could smuggle in a different flag.
    return /^[\w-]+$/.test(name) && !ALL_OUTPUTS.includes(name) && !isOver(name);
  });
  const flags = withSettings(verb, Object.fromEntries(kept), defaults);
  refuseAddresses(file, addressesIn(verb, flags));
  refusePrograms(file, flags, by.opts<Permissions>());
  const commandOf = (name: string, its: Flags, beside: typeof over): NextCommand => {
    const source = new Source(JSON.stringify({ [name]: its }), "failsafe");
    const saved = SavedCommand.in(file, source, beside)!;
    const locate = (message: string) => `${file}: ${message}`;
    return { verb: name, locate, wordsFor: (command) => saved.wordsFor(command) };
  };
  if (!verb.startsWith("ycsb")) return { ...commandOf(verb, flags, over), earlier };
  const p = [flags.p ?? []]
    .flat()
    .map(String)
    .filter((text) => !WRITING.test(text));
  const [store = flags.store] = over.flatMap(([name, values]) => (name === "store" ? values : []));
  const place = store === undefined ? { dir: path.join(out, "data") } : {};
  const again = { ...commandOf(verb, { ...flags, ...place, p }, over), earlier };
  // If the command starts the database, it also loads it, so no separate load is needed.
  if (verb === "ycsb load" || isStarted(String(store))) return again;
  const loading = Object.entries({ ...flags, ...place, p }).flatMap(([name, value]) => {
    // All runs of a list of values use the same records, so the load uses the first value.
    const one = Array.isArray(value) && name !== "p" ? value[0] : value;
    return OF_LOADS.has(name) ? [[name, one]] : [];
  });
  const elsewhere = over.filter(([name]) => name === "store");
  return { ...again, before: commandOf("ycsb load", Object.fromEntries(loading), elsewhere) };
}

/**
 * Adds the former defaults as `--setting` flags. Throws UsageError if the command has no such flag.
 */
function withSettings(verb: string, flags: Flags, defaults: ChangedDefaults): Flags {
  const given = [flags.setting ?? []].flat().map(String);
  const earlier = [...defaults].flatMap(([engine, settings]) => {
    const all = Object.entries(settings).map(([name, value]) => [`${engine}.${name}=`, value]);
    return all.filter(([name]) => !given.some((each) => each.startsWith(String(name))));
  });
  if (earlier.length === 0) return flags;
  const setting = earlier.map((each) => each.join(""));
  if (SETTABLE.includes(verb)) return { ...flags, setting: [...given, ...setting] };
  const what =
    "engine defaults have changed since this result, and " +
    `${verb} does not accept engine settings`;
  throw new UsageError(`${what}: the result used ${setting.join(", ")}`);
}

/** Properties of YCSB that name files to write. */
const WRITING = /^\s*(exportfile|hdrhistogram\.(fileoutput|output\.path))\s*=/;

/** Flags that `ycsb run` shares with the `ycsb load` that precedes it. */
const OF_LOADS = new Set([
  ...["engine", "dir", "p", "preset", "durability", "cache", "memory", "store"],
  ...["nodes", "n", "conflicts", "r", "w", "level", "fan-out", "repair"],
]);

/** Throws UsageError for code and programs that are not allowed. */
function refusePrograms(
  file: string,
  { engines, engine, setting, rival = [] }: Flags,
  { allowCode, allowCommands }: Permissions,
): void {
  if (allowCode !== true) {
    const variants = wordsOf(engines, engine).map(parseVariant);
    const code = variants.flatMap((each) => codeOf(each.engine, each.settings));
    refuseCode([...code, ...codeIn(setting)]);
  }
  const programs = [rival].flat();
  if (programs.length === 0 || allowCommands === true) return;
  const what = `${file} would run ${programs.join(", ")}`;
  throw new UsageError(`${what}: use --allow-commands if you trust it`);
}

/** Lists the user-supplied modules that `--setting` refers to. */
function codeIn(setting: unknown): string[] {
  const texts = [setting ?? []].flat().map(String);
  return texts.flatMap((text) => {
    const [, engine, name, values] = /^(.+)\.([A-Za-z]\w*)=(.*)$/.exec(text) ?? [];
    return engine === "lsm" ? codeOf(engine, { [name!]: wordsOf(values) }) : [];
  });
}

function addressesIn(verb: string, { store, cluster, target }: Flags): string[] {
  // Only `quorum` accepts addresses in --target. Elsewhere it is a name, or a rate for `ycsb`.
  const nodes = verb === "quorum" ? wordsOf(target).filter((word) => word.includes(":")) : [];
  const stores = wordsOf(store).filter((word) => !isStarted(word));
  return [...stores, ...wordsOf(cluster), ...nodes];
}

function wordsOf(...values: readonly unknown[]): string[] {
  return values.flatMap((value) => [value ?? []].flat().flatMap((word) => String(word).split(",")));
}

// The command of a result, which `run RESULT` repeats.
//
//  1. The result may come from others. So it never says where to write or whom to connect to, and
//     the programs that it would run have to be allowed.
//  2. Engines get the defaults that they had.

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

/** Commands whose results are run again. Others may have programs for values. */
const REPEATED = ["choose", "engines", "quorum", "start", "ycsb load", "ycsb run"];

/** Those with `--setting`. */
const SETTABLE = ["choose", "engines"];

/** Flags of `run` that are answers to a result. */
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
 * The command of a result. Throws UsageError for what it may not have.
 *
 * @param text its experiment
 * @param by `run`, whose flags win over those of the result
 * @param out folder for data that stay
 * @param defaults those of engines that are others now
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
    // Other characters could hide another flag.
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
  // A database that the command starts is loaded by it, too.
  if (verb === "ycsb load" || isStarted(String(store))) return again;
  const loading = Object.entries({ ...flags, ...place, p }).flatMap(([name, value]) => {
    // The runs of a list are all on the same records.
    const one = Array.isArray(value) && name !== "p" ? value[0] : value;
    return OF_LOADS.has(name) ? [[name, one]] : [];
  });
  const elsewhere = over.filter(([name]) => name === "store");
  return { ...again, before: commandOf("ycsb load", Object.fromEntries(loading), elsewhere) };
}

/** Throws UsageError if the command has no flag for them. */
function withSettings(verb: string, flags: Flags, defaults: ChangedDefaults): Flags {
  const given = [flags.setting ?? []].flat().map(String);
  const earlier = [...defaults].flatMap(([engine, settings]) => {
    const all = Object.entries(settings).map(([name, value]) => [`${engine}.${name}=`, value]);
    return all.filter(([name]) => !given.some((each) => each.startsWith(String(name))));
  });
  if (earlier.length === 0) return flags;
  const setting = earlier.map((each) => each.join(""));
  if (SETTABLE.includes(verb)) return { ...flags, setting: [...given, ...setting] };
  const what = `defaults have changed since, and ${verb} takes no settings of engines`;
  throw new UsageError(`${what}: it had ${setting.join(", ")}`);
}

/** Properties of YCSB that name files to write. */
const WRITING = /^\s*(exportfile|hdrhistogram\.(fileoutput|output\.path))\s*=/;

/** What `ycsb run` has in common with the load before it. */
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
  throw new UsageError(`${what}: give --allow-commands if you trust it`);
}

/** Code of the user that `--setting` names. */
function codeIn(setting: unknown): string[] {
  const texts = [setting ?? []].flat().map(String);
  return texts.flatMap((text) => {
    const [, engine, name, values] = /^(.+)\.([A-Za-z]\w*)=(.*)$/.exec(text) ?? [];
    return engine === "lsm" ? codeOf(engine, { [name!]: wordsOf(values) }) : [];
  });
}

function addressesIn(verb: string, { store, cluster, target }: Flags): string[] {
  // Other targets are names, and the one of `ycsb` is a rate.
  const nodes = verb === "quorum" ? wordsOf(target).filter((word) => word.includes(":")) : [];
  const stores = wordsOf(store).filter((word) => !isStarted(word));
  return [...stores, ...wordsOf(cluster), ...nodes];
}

function wordsOf(...values: readonly unknown[]): string[] {
  return values.flatMap((value) => [value ?? []].flat().flatMap((word) => String(word).split(",")));
}

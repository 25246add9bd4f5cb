// A command saved as an experiment file for `run`: the command name, and its flags by name.
//
//   engines:
//     engines: [lsm, hashlog]
//     value: [400, 1KiB]

import path from "node:path";
import type { Command } from "commander";
import { Document, visit } from "yaml";
import { parseBoolean } from "../../../engines/options.ts";
import { saveFile } from "../../../engines/storage/save-file.ts";
import { findSimulatedEngine } from "../../costs/profile.ts";
import { createExperimentError } from "../../spec/experiment-file.ts";
import { explainIssues } from "../../spec/explain.ts";
import type { FileSpec } from "../../spec/fields.ts";
import { commandSchema, SAVED_COMMANDS } from "../../spec/file.ts";
import { YamlSource } from "../../spec/yaml-source.ts";
import { makeFolders } from "../../system/data-dir.ts";
import { isFile } from "../../system/files.ts";
import { readInput } from "../../system/input/input-file.ts";
import type { FileKind } from "../../system/output/file-kinds.ts";
import { hideSecrets } from "../../system/redaction.ts";
import { UsageError } from "../../system/usage.ts";
import { isSimulated } from "../../targets.ts";
import { type GivenFlags, isRepeatable, listGivenFlags, toCanonicalFlag } from "./given-flags.ts";
import { renameFlags, renameSavedFlag } from "./renamed-flags.ts";

type CommandName = keyof typeof SAVED_COMMANDS;

export class SavedCommand {
  /** The command's name, such as `ycsb load`. */
  readonly commandName: CommandName;
  readonly #file: string;
  readonly #source: YamlSource;
  readonly #given: GivenFlags;
  readonly #overrides: GivenFlags;

  private constructor(
    file: string,
    source: YamlSource,
    commandName: CommandName,
    overrides: GivenFlags,
  ) {
    this.commandName = commandName;
    this.#file = file;
    this.#source = source;
    this.#overrides = overrides;
    const result = commandSchema.safeParse(source.data, { reportInput: true });
    if (!result.success) {
      throw new UsageError(
        `${file}:${createExperimentError(source, explainIssues(result.error.issues)).message}`,
      );
    }
    this.#given = Object.entries(result.data[commandName]!);
  }

  /**
   * Returns undefined if the file does not contain a saved command. Throws UsageError for invalid
   * settings.
   *
   * @param invoker the command that received the file; its own flags override those in the file
   */
  static read(file: string, invoker?: Command): SavedCommand | undefined {
    if (!isFile(file)) return undefined;
    let source: YamlSource;
    try {
      // The failsafe schema reads all values as strings, so 010 is not octal and the engine name
      // null is not a null value.
      source = new YamlSource(readInput(file), "failsafe");
    } catch {
      return undefined;
    }
    // In the files of earlier releases, a time alone did not lift the limit on operations.
    const { engines } = (source.data ?? {}) as { readonly engines?: FileSpec };
    const former: GivenFlags = hasOnlyTime(engines) ? [["operations", ["records"]]] : [];
    // Those releases also simulated nodes without costs.
    const isFree = Object.entries(source.data ?? {}).some(([name, flags]) =>
      lacksCosts(name, flags),
    );
    const costs: GivenFlags = isFree ? [["costs", ["none"]]] : [];
    const overrides = invoker === undefined ? [] : listGivenFlags(invoker);
    return SavedCommand.fromSource(file, source, [...former, ...costs, ...overrides]);
  }

  /**
   * Like `read`, for a file that is already parsed. `overrides` overrides the flags in the file.
   */
  static fromSource(
    file: string,
    source: YamlSource,
    overrides: GivenFlags,
  ): SavedCommand | undefined {
    const data = source.data as Readonly<Record<string, unknown>> | null;
    // `engines` with a list is not a saved command, but a misspelling of an experiment's `engine`
    // setting.
    const commandName = (Object.keys(SAVED_COMMANDS) as CommandName[]).find((name) => {
      return data?.[name] instanceof Object && !Array.isArray(data[name]);
    });
    return commandName && new SavedCommand(file, source, commandName, overrides);
  }

  /** Converts the saved flags and arguments to command-line arguments. */
  toArgs(command: Command): string[] {
    const { options, registeredArguments } = command;
    const findOption = (name: string) => {
      return options.find((each) => [each.name(), each.attributeName(), each.long].includes(name));
    };
    const fileFlags: GivenFlags = this.#given.map(([name, values]) => {
      const option = findOption(name);
      const renamed = renameSavedFlag(command, name, values);
      if (option === undefined || renamed[0] !== name) return renamed;
      return name === option.long ? [name, values] : toCanonicalFlag(option, values);
    });
    const positionals: string[] = [];
    const flags = Object.entries({
      ...Object.fromEntries(fileFlags),
      ...Object.fromEntries(this.#overrides),
    });
    const args = flags.flatMap(([name, values]) => {
      if (registeredArguments.some((argument) => argument.name() === name)) {
        positionals.push(...values);
        return [];
      }
      const option = findOption(name);
      const flag = option?.long ?? option?.short ?? `--${name}`;
      if (option?.isBoolean())
        return parseBoolean(values[0]?.toLowerCase()) === false ? [] : [flag];
      return (isRepeatable(option) ? values : [values.join(",")]).flatMap((value) => [flag, value]);
    });
    return positionals.length === 0 ? args : [...args, "--", ...renameFlags(command, positionals)];
  }

  /** Prefixes a message that mentions a flag with that flag's position in the file. */
  locate(message: string): string {
    const flags = [...message.matchAll(/(?<!\w)--?(\w[\w-]*)/g)].map(([, name]) => name);
    const [mentioned] = this.#given.find(([name]) => flags.includes(name)) ?? [];
    if (mentioned === undefined) {
      const isOverride = this.#overrides.some(([name]) => flags.includes(name));
      return isOverride
        ? `${this.#file} is a saved ${this.commandName} command: ${message}`
        : message;
    }
    const { line, column } = this.#source.findPosition([this.commandName], mentioned);
    return `${this.#file}:${line}:${column}: ${message}`;
  }
}

/** @param flags those of a saved `engines` */
function hasOnlyTime(flags: FileSpec | undefined): boolean {
  const { time, "max-time": olderTime, operations, suite } = flags ?? {};
  return (time ?? olderTime) !== undefined && operations === undefined && suite !== "faults";
}

/** The flags of `quorum` that came with the costs, or that simulate nothing. */
const FLAGS_WITHOUT_FORMER_COSTS = ["rate", "nodes", "slow", "hedge", "calibrate", "predict"];

/** Whether a release without costs could have simulated the command. */
function lacksCosts(commandName: string, flags: FileSpec | null): boolean {
  // Costs would add a simulation to a `start` that has none.
  if (commandName === "start" && flags?.["quorum-operations"] === undefined) return false;
  const { costs, target = "sim", engine = "memory", ...others } = flags ?? {};
  if (commandName !== "quorum") return commandName === "start" && costs === undefined;
  const isFormer = FLAGS_WITHOUT_FORMER_COSTS.every((name) => !(name in others));
  const hasProfile = isSimulated(String(target)) && findSimulatedEngine(String(engine)) === engine;
  return costs === undefined && isFormer && hasProfile;
}

export const SAVED_COMMAND_KIND: FileKind = {
  name: "a saved command",
  matches: (_, file) => SavedCommand.read(file) !== undefined,
};

/**
 * Writes a command to a file, without its secrets. Throws UsageError if the file holds a saved
 * command of another name, which the guard for outputs cannot know while `run` has not read its
 * file.
 *
 * @param comment written at the top of the file, one sentence per line
 */
export function writeCommand(
  file: string,
  commandName: string,
  flags: FileSpec,
  comment = "",
): void {
  if ((SavedCommand.read(file)?.commandName ?? commandName) !== commandName) {
    throw new UsageError(
      `--save ${file}: the file exists, and is not a saved ` +
        `${commandName} command: choose another file`,
    );
  }
  const isTimed = commandName === "engines" && hasOnlyTime(flags);
  const costs = lacksCosts(commandName, flags) && { costs: "auto" };
  const complete = { ...flags, ...(isTimed && { operations: "unlimited" }), ...costs };
  const document = new Document({ [commandName]: hideSecrets(complete) }, { schema: "failsafe" });
  document.commentBefore = comment && ` ${comment.replaceAll(". ", ".\n ")}`;
  visit(document, {
    Seq(_key, node) {
      node.flow = true;
    },
  });
  makeFolders(path.dirname(file));
  saveFile(file, document.toString({ lineWidth: 0, flowCollectionPadding: false }));
}

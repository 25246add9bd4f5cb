// A command saved as an experiment file for `run`: the command name, and its flags by name.
//
//   engines:
//     engines: [lsm, hashlog]
//     value: [400, 1KiB]

import fs from "node:fs";
import type { Command } from "commander";
import { Document, visit } from "yaml";
import { saveFile } from "../../../engines/storage/save-file.ts";
import { mistakesAt } from "../../spec/experiment-file.ts";
import { explain } from "../../spec/explain.ts";
import type { FileSpec } from "../../spec/fields.ts";
import { commandSchema, SAVED } from "../../spec/file.ts";
import { Source } from "../../spec/yaml-source.ts";
import { readInput } from "../../system/input-file.ts";
import { UsageError } from "../../system/usage.ts";
import { asInHelp, flagsOf, type Given, isRepeatable } from "./given-flags.ts";

type Verb = keyof typeof SAVED;

export class SavedCommand {
  /** The command's name, such as `ycsb load`. */
  readonly verb: Verb;
  readonly #file: string;
  readonly #source: Source;
  readonly #given: Given;
  readonly #over: Given;

  private constructor(file: string, source: Source, verb: Verb, over: Given) {
    this.verb = verb;
    this.#file = file;
    this.#source = source;
    this.#over = over;
    const result = commandSchema.safeParse(source.data, { reportInput: true });
    if (!result.success) {
      throw new UsageError(`${file}:${mistakesAt(source, explain(result.error.issues)).message}`);
    }
    this.#given = Object.entries(result.data[verb]!);
  }

  /**
   * Returns undefined if the file does not contain a saved command. Throws UsageError for invalid
   * settings.
   *
   * @param by the command that received the file; its own flags override those in the file
   */
  static read(file: string, by?: Command): SavedCommand | undefined {
    if (!fs.statSync(file, { throwIfNoEntry: false })?.isFile()) return undefined;
    let source: Source;
    try {
      // The failsafe schema reads all values as strings, so 010 is not octal and the engine name
      // null is not a null value.
      source = new Source(readInput(file), "failsafe");
    } catch {
      return undefined;
    }
    return SavedCommand.in(file, source, by === undefined ? [] : flagsOf(by));
  }

  /** Like `read`, for a file that is already parsed. `over` overrides the flags in the file. */
  static in(file: string, source: Source, over: Given): SavedCommand | undefined {
    const data = source.data as Readonly<Record<string, unknown>> | null;
    // `engines` with a list is not a saved command, but a misspelling of an experiment's `engine`
    // setting.
    const verb = (Object.keys(SAVED) as Verb[]).find((name) => {
      return data?.[name] instanceof Object && !Array.isArray(data[name]);
    });
    return verb && new SavedCommand(file, source, verb, over);
  }

  /** Converts the saved flags and arguments to command-line arguments. */
  wordsFor({ options, registeredArguments }: Command): string[] {
    const optionOf = (name: string) => {
      return options.find((each) => each.name() === name || each.attributeName() === name);
    };
    const ours: Given = this.#given.map(([name, values]) => {
      const option = optionOf(name);
      return option === undefined ? [name, values] : asInHelp(option, values);
    });
    const behind: string[] = [];
    const flags = Object.entries({
      ...Object.fromEntries(ours),
      ...Object.fromEntries(this.#over),
    });
    const words = flags.flatMap(([name, values]) => {
      if (registeredArguments.some((argument) => argument.name() === name)) {
        behind.push(...values);
        return [];
      }
      const option = optionOf(name);
      const flag = option?.long ?? option?.short ?? `--${name}`;
      if (option?.isBoolean()) return values[0] === "false" ? [] : [flag];
      return (isRepeatable(option) ? values : [values.join(",")]).flatMap((value) => [flag, value]);
    });
    return behind.length === 0 ? words : [...words, "--", ...behind];
  }

  /** Prefixes a message that mentions a flag with that flag's position in the file. */
  locate(message: string): string {
    const flags = [...message.matchAll(/(?<!\w)--?(\w[\w-]*)/g)].map(([, name]) => name);
    const [named] = this.#given.find(([name]) => flags.includes(name)) ?? [];
    if (named === undefined) {
      const isOver = this.#over.some(([name]) => flags.includes(name));
      return isOver ? `${this.#file} is a saved ${this.verb} command: ${message}` : message;
    }
    const { line, column } = this.#source.positionOf([this.verb], named);
    return `${this.#file}:${line}:${column}: ${message}`;
  }
}

/**
 * Writes a command to a file. An existing file is overwritten only if it holds a saved command of
 * the same name; otherwise throws UsageError.
 *
 * @param comment written at the top of the file, one sentence per line
 */
export function writeCommand(file: string, verb: string, flags: FileSpec, comment = ""): void {
  if (fs.existsSync(file) && SavedCommand.read(file)?.verb !== verb) {
    throw new UsageError(
      `--save ${file}: the file exists, and is not a saved ${verb} command: choose another file`,
    );
  }
  const document = new Document({ [verb]: flags }, { schema: "failsafe" });
  document.commentBefore = comment && ` ${comment.replaceAll(". ", ".\n ")}`;
  visit(document, {
    Seq(_key, node) {
      node.flow = true;
    },
  });
  saveFile(file, document.toString({ lineWidth: 0, flowCollectionPadding: false }));
}

// A command as an experiment file, which `run` repeats: its verb, and its flags by their names.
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
  /** As in `ringbench ycsb load`. */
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
   * Undefined for a file with something else. Throws UsageError for wrong settings.
   *
   * @param by the command that was given the file; its own flags win over those of the file
   */
  static read(file: string, by?: Command): SavedCommand | undefined {
    if (!fs.statSync(file, { throwIfNoEntry: false })?.isFile()) return undefined;
    let source: Source;
    try {
      // Flags are words, so that 010 is not eight and the engine null has its name.
      source = new Source(readInput(file), "failsafe");
    } catch {
      return undefined;
    }
    return SavedCommand.in(file, source, by === undefined ? [] : flagsOf(by));
  }

  /** As `read`, for a file that was read. @param over flags that win over those of the file */
  static in(file: string, source: Source, over: Given): SavedCommand | undefined {
    const data = source.data as Readonly<Record<string, unknown>> | null;
    // A list of engines is a mistake in an experiment, whose setting is `engine`.
    const verb = (Object.keys(SAVED) as Verb[]).find((name) => {
      return data?.[name] instanceof Object && !Array.isArray(data[name]);
    });
    return verb && new SavedCommand(file, source, verb, over);
  }

  /** The flags and arguments as words for the command. */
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

  /** Puts the place of a flag before a message that names it. */
  locate(message: string): string {
    const flags = [...message.matchAll(/(?<!\w)--?(\w[\w-]*)/g)].map(([, name]) => name);
    const [named] = this.#given.find(([name]) => flags.includes(name)) ?? [];
    if (named === undefined) {
      const isOver = this.#over.some(([name]) => flags.includes(name));
      return isOver ? `${this.#file} is for ${this.verb}: ${message}` : message;
    }
    const { line, column } = this.#source.positionOf([this.verb], named);
    return `${this.#file}:${line}:${column}: ${message}`;
  }
}

/**
 * Writes a command over an earlier one of the same verb only. Throws UsageError otherwise.
 *
 * @param comment stands at the top, with a line for each sentence
 */
export function writeCommand(file: string, verb: string, flags: FileSpec, comment = ""): void {
  if (fs.existsSync(file) && SavedCommand.read(file)?.verb !== verb) {
    throw new UsageError(`--save ${file}: it exists, and holds no ${verb}: name another`);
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

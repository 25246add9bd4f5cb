// The flags of settings. A command says which settings it takes; words, help and errors come from
// the table (bench/spec/table.ts), and values are read as those of an experiment file.

import { type Command, Option } from "commander";
import { mergeProperties } from "../../../workloads/properties.ts";
import { explain } from "../../spec/explain.ts";
import { parseValues } from "../../spec/numbers.ts";
import type { Setting } from "../../spec/setting.ts";
import { ASKED, type AskedSettings, askedSchema } from "../../spec/table.ts";
import type { TargetKind } from "../../spec/targets.ts";
import { COUNT_UNITS, parseQuantity } from "../../system/quantity.ts";
import { UsageError } from "../../system/usage.ts";

/** How a command differs from the table in one setting. */
interface Own {
  /** Another default than that of the table. */
  readonly default?: string;
  /** The default in words, where the command determines it. */
  readonly otherwise?: string;
  /** Whether the flag takes several values: 1,2. */
  readonly isList?: boolean;
}

/** By their place in an experiment file. A group has all in it, but for those that are false. */
export type TakenSettings = Readonly<Record<string, Own | false>>;

interface Taken extends Own {
  readonly setting: Setting;
  /** The flag, and then its earlier spellings. */
  readonly options: readonly Option[];
}

type Values = Readonly<Record<string, unknown>>;

/** The flag of a setting. Its command does not get the default, and so knows what was given. */
export class SettingOption extends Option {
  readonly setting: Setting;
  /** The default, where it is a single value. */
  readonly standard: string | undefined;

  constructor(setting: Setting, text: string, standard: string | undefined) {
    super(setting.flag!, text);
    this.setting = setting;
    this.standard = standard;
  }
}

export class SettingFlags {
  readonly #taken: readonly Taken[];
  /** Earlier spellings that are other flags of the command. */
  readonly #others = new Set<Option>();

  constructor(taken: TakenSettings) {
    this.#taken = ASKED.flatMap((setting) => {
      const group = taken[setting.path.split(".")[0]!];
      const given = taken[setting.path] ?? group;
      if (given === undefined || given === false || setting.flag === undefined) return [];
      const own = { ...group, ...given };
      return [{ ...own, setting, options: optionsOf(setting, own) }];
    });
  }

  /**
   * Leaves out flags that the command has itself, as one that it takes several times, and earlier
   * spellings that mean something else in it.
   */
  addTo(command: Command): Command {
    const options = this.#taken.flatMap((each) => each.options);
    for (const option of options) {
      const isTaken = command.options.some(({ long }) => long === option.long);
      if (!isTaken) command.addOption(option);
      else if (option.hidden) this.#others.add(option);
    }
    return command;
  }

  /** Whether a flag, by the name that commander gives it, takes several values. */
  isList(name: string): boolean {
    return this.#taken.some(({ isList, options }) => {
      return isList && options.some((option) => option.attributeName() === name);
    });
  }

  /**
   * Reads flags as a part of an experiment file. Throws UsageError.
   *
   * @param flags by the names that commander gives them
   * @param own settings of the command itself, as in a file
   * @param target refuses flags that it does not know
   */
  read(
    flags: object,
    own: Readonly<Record<string, Values | readonly Values[]>>,
    target?: TargetKind,
  ): AskedSettings {
    const part: Record<string, unknown> = { ...own };
    const values = flags as Values;
    const typed = new Map<string, string>();
    for (const { setting, options, isList, default: value } of this.#taken) {
      const given = options.filter((option) => {
        return values[option.attributeName()] !== undefined && !this.#others.has(option);
      });
      const [option, another] = given;
      if (another !== undefined) {
        throw new UsageError(`${option!.long} and ${another.long} are the same: give one of them`);
      }
      const text = option === undefined ? value : values[option.attributeName()];
      if (text === undefined) continue;
      const { targets } = setting;
      if (target !== undefined && targets?.includes(target) === false) {
        const what = `${option!.long} is for target ${targets.join(", ")}`;
        throw new UsageError(`${what}, and not for ${target}: leave one of them out`);
      }
      if (Array.isArray(text)) {
        place(part, setting.path, Object.fromEntries(mergeProperties([], text)));
        continue;
      }
      const flag = option?.long ?? options[0]!.long!;
      typed.set(setting.path, flag);
      // A flag without a value turns something on.
      const isSwitch = text === true;
      const whole = option?.hidden ? withUnit(String(text), setting.olderUnit) : String(text);
      place(part, setting.path, isSwitch || (isList ? parseValues(flag, whole) : whole));
    }
    const result = askedSchema.safeParse(part, { reportInput: true });
    if (result.success) return result.data;
    const [{ path, message }] = explain(result.error.issues) as [ReturnType<typeof explain>[0]];
    const at = path.filter((step) => typeof step === "string").join(".");
    // What is missing, or wrong of a whole group, is told of another flag in it.
    const flag = typed.get(at) ?? [...typed].find(([each]) => each.split(".")[0] === path[0])?.[1];
    const isList = this.#taken.some((each) => each.isList && each.setting.path === at);
    const [, several = ""] = /"([^"]*,[^"]*)"/.exec(message) ?? [];
    if (!isList && several !== "" && parseValues(flag!, several).length > 1) {
      throw new UsageError(`${flag} "${several}" is a list, and it takes one value here`);
    }
    const hint =
      /decimal comma/.test(message) && isList ? ", or a space behind it for two values" : "";
    throw new UsageError(`${flag}${message.startsWith('"') ? "" : ":"} ${message}${hint}`);
  }
}

function optionsOf(setting: Setting, own: Own): Option[] {
  const { flag, older = [], text } = setting;
  const shown = own.otherwise ?? own.default ?? setting.default;
  const [value = ""] = /<.*>/.exec(flag!) ?? [];
  const told = `${briefly(text)}${shown === undefined ? "" : ` (default: ${shown})`}`;
  const standard = own.default ?? (own.otherwise === undefined ? setting.value : undefined);
  const isSingle = standard !== undefined && typeof standard !== "object";
  const option = new SettingOption(setting, told, isSingle ? String(standard) : undefined);
  // One of several pairs.
  if (value === "<name=value>") option.argParser(collect).default([], "none");
  return [option, ...older.map((each) => new Option(`${each} ${value}`).hideHelp())];
}

/** The values of a flag that is given several times. */
export function collect(value: string, previous: string[]): string[] {
  return [...previous, value];
}

/** The name that help has for a flag, and values that mean the same behind it. */
export function asInHelp(
  option: Option | undefined,
  given: string,
  values: readonly string[],
): readonly [name: string, values: readonly string[]] {
  const setting = ASKED.find(({ older }) => option?.hidden && older?.includes(option.long!));
  if (setting === undefined) return [option?.name() ?? given, values];
  const { flag, olderUnit } = setting;
  return [new Option(flag!).name(), values.map((value) => withUnit(value, olderUnit))];
}

/** The first sentence, as help has it. */
function briefly(text: string): string {
  const [first] = text.split(/\.(?: |$)/);
  return first!.replace(/^[A-Z](?=[a-z])/, (letter) => letter.toLowerCase());
}

/** A number alone gets the unit that an earlier flag had in its name or description. */
function withUnit(text: string, unit: string | undefined): string {
  const value = parseQuantity(text, COUNT_UNITS);
  return unit === undefined || Number.isNaN(value) ? text : `${value}${unit}`;
}

function place(part: Record<string, unknown>, path: string, value: unknown): void {
  const [group, name] = path.split(".") as [string, string?];
  part[group] = name === undefined ? value : { ...(part[group] as Values), [name]: value };
}

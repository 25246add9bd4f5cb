// Declares the fields of a command's spec (its set of inputs), such as that of `choose`. A single
// declaration covers the command's flags, the file that `--save` writes, the record in a result,
// and the argument of the library function. Values are kept as the text that would follow the flag,
// so that all four are validated the same way.

import { isNumberWithComma } from "../../engines/quantity.ts";
import { describeUnknownName } from "../../workloads/nearest.ts";
import { mergeProperties } from "../../workloads/properties.ts";
import { createMissingAddonError } from "../addon-hooks.ts";
import { UsageError } from "../system/usage.ts";
import type { TargetKind } from "../targets.ts";
import { findCommonDurability } from "./default-durability.ts";
import { explainIssues } from "./explain.ts";
import { normaliseFlag } from "./names.ts";
import { parseValues } from "./numbers.ts";
import type { Setting } from "./setting.ts";
import { COMMAND_SETTINGS, type CommandSettings, commandSettingsSchema } from "./table.ts";
import { hasEffect } from "./unused-settings.ts";

/** The specified fields, keyed by camel-case name. A boolean flag has the value `true`. */
export type Spec = Readonly<Record<string, string | true | readonly string[]>>;

/** A spec as stored in a file: keyed by flag name, with lists split into their values. */
export type FileSpec = Readonly<Record<string, string | readonly string[]>>;

export interface Field {
  /** The flag as shown in the help: `--scan-length <n>`. A boolean flag has no value. */
  readonly flag: string;
  /** The description in the help. */
  readonly text: string;
  readonly default?: string;
  /** The fixed names among its values, which are accepted in any letter case. */
  readonly choices?: readonly string[];
  /** Whether the flag may be repeated to collect several values. The default is then empty. */
  readonly isRepeatable?: true;
  /** Whether the help omits it. */
  readonly isHidden?: true;
}

export const WITH_CODE: Field = {
  flag: "--with-code",
  text: "embed your engines, policies and workloads in the result; publish shows them",
};

/** workload-source.ts resolves its values. */
export const WORKLOAD: Field = {
  flag: "--workload <name,...>",
  text: "a name, YCSB file, workload file, trace or model",
};

/** Command-specific changes to one entry of the settings table (table.ts). */
interface Override {
  readonly default?: string;
  /** A description of the default, if the command computes it at run time. */
  readonly defaultDescription?: string;
  /** Whether the flag accepts several values: 1,2. */
  readonly isList?: boolean;
}

/**
 * The settings that a command accepts, keyed by their path in an experiment file. A group includes
 * all of its settings, except those set to false.
 */
export type AcceptedSettings = Readonly<Record<string, Override | false>>;

interface AcceptedSetting extends Override {
  readonly setting: Setting;
  /** The setting's flag, followed by the other spellings that this command does not reuse. */
  readonly fields: readonly Field[];
}

type Values = Readonly<Record<string, unknown>>;

interface RecordOptions {
  /** The targets of the runs. Defaults that affect none of them are omitted. */
  readonly targets: readonly TargetKind[];
  /** Defaults derived from other fields; an undefined value removes the default. */
  readonly derived?: Readonly<Record<string, FileSpec[string] | undefined>>;
  /** Fields that replace the specified ones; an undefined value removes the field. */
  readonly replaced?: RecordOptions["derived"];
}

export class SpecFields {
  /** The name of the command, such as `ycsb load`. */
  readonly command: string;
  /** The command's own fields, followed by the fields from the settings table. */
  readonly all: readonly Field[];
  readonly #own: readonly Field[];
  readonly #settings: readonly AcceptedSetting[];

  /** @param own fields that take precedence over settings with the same flag */
  constructor(command: string, own: readonly Field[], accepted: AcceptedSettings) {
    this.command = command;
    this.#own = own;
    const isFree = (field: Field) => !own.some((each) => getFlagName(each) === getFlagName(field));
    this.#settings = COMMAND_SETTINGS.flatMap((setting) => {
      const group = accepted[setting.path.split(".")[0]!];
      const given = accepted[setting.path] ?? group;
      if (given === undefined || given === false || setting.flag === undefined) return [];
      const override = { ...group, ...given };
      const [current, ...older] = declareSetting(setting, override);
      return [{ ...override, setting, fields: [current!, ...older.filter(isFree)] }];
    });
    this.all = [...own, ...this.#settings.flatMap(({ fields }) => fields).filter(isFree)];
  }

  /** Whether the setting with this spec name accepts several values. */
  isList(name: string): boolean {
    return this.#settings.some(({ isList, fields }) => {
      return isList && fields.some((field) => getSpecName(field) === name);
    });
  }

  /** Adds the defaults of the command's own fields. `Complete` describes these fields. */
  withDefaults<Complete extends object>(spec: Spec): Complete {
    const defaults = this.all.flatMap((field) => {
      const value = field.isRepeatable ? [] : field.default;
      return value === undefined ? [] : [[getSpecName(field), value]];
    });
    return { ...Object.fromEntries(defaults), ...spec };
  }

  /** Validates the field names and types of a spec passed to the library. Throws UsageError. */
  parse(input: unknown): Spec {
    if (typeof input !== "object" || input === null || Array.isArray(input)) {
      throw new UsageError(`the spec of ${this.command} must be an object`);
    }
    const shown = this.all.filter(({ isHidden }) => !isHidden);
    const entries = Object.entries(input).flatMap(([name, value]) => {
      const field = shown.find((each) => getSpecName(each) === name);
      if (field === undefined) {
        throw new UsageError(
          `${name}: ${describeUnknownName("field", name, shown.map(getSpecName))}`,
        );
      }
      const parsed = value === undefined ? undefined : parseValue(field, value);
      return parsed === undefined ? [] : [[name, normaliseField(field, parsed)]];
    });
    return Object.fromEntries(entries);
  }

  /**
   * Parses the settings of a spec as if they were a part of an experiment file. Throws UsageError.
   *
   * @param fixed settings that the command itself determines, in file syntax
   * @param target if specified, settings that do not apply to this target are rejected
   */
  readSettings(
    spec: object,
    fixed: Readonly<Record<string, Values | readonly Values[]>>,
    target?: TargetKind,
  ): CommandSettings {
    const part: Record<string, unknown> = { ...fixed };
    const values = spec as Values;
    const flagsByPath = new Map<string, string>();
    for (const { setting, fields, isList, default: defaultValue } of this.#settings) {
      const [field, alias] = fields.filter((each) => values[getSpecName(each)] !== undefined);
      const flag = `--${getFlagName(field ?? fields[0]!)}`;
      if (alias !== undefined) {
        throw new UsageError(
          `${flag} and --${getFlagName(alias)} are aliases; use only one of them`,
        );
      }
      const value = field === undefined ? defaultValue : values[getSpecName(field)];
      if (value === undefined) continue;
      const { targets } = setting;
      if (target !== undefined && targets?.includes(target) === false) {
        if (targets.length === 0) throw createMissingAddonError(flag);
        const restriction = `${flag} applies only to target ${targets.join(", ")}`;
        throw new UsageError(
          `${restriction}, not to ${target}; remove the flag, or change the target`,
        );
      }
      if (Array.isArray(value)) {
        setPath(part, setting.path, Object.fromEntries(mergeProperties([], value)));
        continue;
      }
      flagsByPath.set(setting.path, flag);
      const text = String(value);
      setPath(part, setting.path, value === true || (isList ? parseValues(flag, text) : text));
    }
    const result = commandSettingsSchema.safeParse(part, { reportInput: true });
    if (result.success) return result.data;
    throw this.#toUsageError(explainIssues(result.error.issues)[0]!, flagsByPath);
  }

  /** Returns the spec as recorded in a result, including every default that is a single value. */
  record(spec: Spec, { targets, derived, replaced }: RecordOptions): Record<string, FileSpec> {
    const complete = this.withDefaults<Values>(spec);
    const defaults = [
      ...this.#own.map((field) => [getFlagName(field), field.default]),
      ...this.#settings
        .filter(({ fields }) => this.all.includes(fields[0]!))
        .filter(({ setting }) => isInEffect(setting, complete, targets))
        .map((accepted) => [getFlagName(accepted.fields[0]!), findDefault(accepted, targets)]),
    ];
    const given = this.all.flatMap((field) => {
      const value = spec[getSpecName(field)];
      if (value === undefined) return [];
      const name = toShownName(getFlagName(field), field.isHidden === true);
      const values = [value].flat().map(String);
      return [[name, toFileValue(values, field.isRepeatable === true)]];
    });
    const all: Readonly<Record<string, FileSpec[string] | undefined>> = {
      ...Object.fromEntries(defaults),
      ...derived,
      ...Object.fromEntries(given),
      ...replaced,
    };
    const recorded = Object.entries(all).flatMap(([name, values = []]) => {
      const [first, ...others] = [values].flat();
      return first === undefined ? [] : [[name, others.length === 0 ? first : values]];
    });
    return { [this.command]: Object.fromEntries(recorded) };
  }

  #toUsageError(
    { path, message }: ReturnType<typeof explainIssues>[number],
    flagsByPath: ReadonlyMap<string, string>,
  ): UsageError {
    const at = path.filter((step) => typeof step === "string").join(".");
    // An error that concerns an entire group is attributed to one of the group's flags.
    const inGroup = [...flagsByPath].find(([each]) => each.split(".")[0] === path[0]);
    const flag = flagsByPath.get(at) ?? inGroup?.[1];
    const isList = this.#settings.some((each) => each.isList && each.setting.path === at);
    const [, quotedList = ""] = /"([^"]*,[^"]*)"/.exec(message) ?? [];
    if (!isList && quotedList !== "" && parseValues(flag!, quotedList).length > 1) {
      return new UsageError(`${flag} accepts only one value here, got the list "${quotedList}"`);
    }
    const hint =
      /decimal comma/.test(message) && isList
        ? ", or add a space after the comma for two values"
        : "";
    return new UsageError(`${flag}${message.startsWith('"') ? "" : ":"} ${message}${hint}`);
  }
}

/** Returns the flag's name without dashes or value: `scan-length`. The long form is preferred. */
export function getFlagName({ flag }: Pick<Field, "flag">): string {
  return /-([\w][\w-]*)(?: [<[].*)?$/.exec(flag)![1]!;
}

/** Returns the name of the field in a spec: `scanLength`. */
export function getSpecName(field: Pick<Field, "flag">): string {
  return getFlagName(field).replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase());
}

/** Rewrites the built-in names in the value of a field to their canonical letter case. */
export function normaliseField(field: Field, value: Spec[string]): Spec[string] {
  if (typeof value === "boolean") return value;
  const choices = field.flag.endsWith("<on|off>") ? ["on", "off"] : field.choices;
  const normalise = (text: string) => normaliseFlag(getFlagName(field), text, choices);
  return typeof value === "string" ? normalise(value) : value.map(normalise);
}

/**
 * Converts a value passed to the library to flag text; undefined for a boolean flag that is off.
 */
function parseValue(field: Field, value: unknown): Spec[string] | undefined {
  const name = getSpecName(field);
  if (!field.flag.includes("<")) {
    if (typeof value !== "boolean") throw new UsageError(`${name}: expected true or false`);
    return value || undefined;
  }
  const values: unknown[] = Array.isArray(value) ? value : [value];
  if (values.some((each) => typeof each !== "string" && typeof each !== "number")) {
    throw new UsageError(`${name}: expected a string, a number, or a list of them`);
  }
  if (field.flag.endsWith("<share>") && values.includes(1)) {
    throw new UsageError(`${name}: 1 is ambiguous; write "100%" or "1%"`);
  }
  if (field.isRepeatable) return values.map(String);
  if (values.length === 0)
    throw new UsageError(`${name}: the list is empty; specify at least one value`);
  // Without the space, 1 and 1KiB would be read as a number with a decimal comma.
  return values.join(", ");
}

/** Converts the name of a hidden flag to the spelling that the help shows. */
export function toShownName(name: string, isHidden: boolean): string {
  const setting = COMMAND_SETTINGS.find(({ older }) => isHidden && older?.includes(`--${name}`));
  return setting === undefined ? name : getFlagName({ flag: setting.flag! });
}

/** Splits a list into its values. */
export function toFileValue(all: readonly string[], isRepeatable: boolean): FileSpec[string] {
  const [first = ""] = all;
  // A value with spaces, such as "read p99 < 1 ms, memory < 500 MB", is not split.
  const isList =
    all.length === 1 && !isRepeatable && !/\s/.test(first) && !isNumberWithComma(first);
  const list = isList ? first.split(",") : [...all];
  return list.length === 1 ? first : list;
}

function declareSetting(setting: Setting, override: Override): Field[] {
  const { older = [], choices } = setting;
  const flag = setting.flag!;
  const shown = override.defaultDescription ?? override.default ?? setting.default;
  const [value = ""] = /<.*>/.exec(flag) ?? [];
  const [sentence] = setting.text.split(/\.(?: |$)/);
  const summary = sentence!.replace(/^[A-Z](?=[a-z])/, (letter) => letter.toLowerCase());
  const text = shown === undefined ? summary : `${summary} (default: ${shown})`;
  return [
    { flag, text, choices, ...(value === "<name=value>" && { isRepeatable: true }) },
    ...older.map((each) => ({ flag: `${each} ${value}`, text: "", isHidden: true as const })),
  ];
}

/** Returns the default of a setting if it is a single value. */
function findDefault(
  { setting, defaultDescription, default: own }: AcceptedSetting,
  targets: readonly TargetKind[],
): string | undefined {
  if (setting.path === "durability") return findCommonDurability(targets);
  const value = own ?? (defaultDescription === undefined ? setting.value : undefined);
  return value === undefined || typeof value === "object" ? undefined : String(value);
}

function isInEffect({ path }: Setting, spec: Values, targets: readonly TargetKind[]): boolean {
  if (path === "load.arrivals") return spec.rate !== undefined;
  // Linearizable keys go through consensus, so consistency levels do not affect them.
  if (path.startsWith("consistency.") && spec.conflicts === "linearizable") return false;
  return targets.some((target) => hasEffect(path, target));
}

function setPath(part: Record<string, unknown>, path: string, value: unknown): void {
  const [group, name] = path.split(".") as [string, string?];
  part[group] = name === undefined ? value : { ...(part[group] as Values), [name]: value };
}

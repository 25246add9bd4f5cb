// Metadata that the settings table (table.ts) attaches to the schema of a setting.

import { z } from "zod";
import { formatCount } from "../../reports/format.ts";
import type { TargetKind } from "../targets.ts";
import { listTargets } from "../targets.ts";

interface SettingInfo {
  /** A description in full sentences. `--help` shows the first sentence. */
  readonly text: string;
  /** A description of the default, if the default is not a single value. */
  readonly default?: string;
  /** The flag as `--help` shows it: `--clients <n>`. Absent for file-only settings. */
  readonly flag?: string;
  /** Other spellings of the flag, such as that of db_bench, which the help omits. */
  readonly older?: readonly string[];
}

export interface Setting extends SettingInfo {
  /** The setting's path in an experiment file, or in one of its `parts`: `load.clients`. */
  readonly path: string;
  /** Whether this is a group that only contains other settings. */
  readonly isGroup: boolean;
  /** The targets that accept the setting; absent if every target does. */
  readonly targets?: readonly TargetKind[];
  /** The default value, in file syntax. */
  readonly value?: unknown;
  /** The fixed names among its valid values. */
  readonly choices: readonly string[];
}

const SETTING_INFO = z.registry<SettingInfo & Pick<Setting, "value">>();

/** Attaches metadata to a schema, and sets the description that editors display. */
export function setting<Schema extends z.ZodType>(schema: Schema, info: SettingInfo): Schema {
  const shown = info.default ?? formatDefault(schema);
  const text = shown === undefined ? info.text : `${info.text} Default: ${shown}.`;
  const described = schema.describe(text);
  const { defaultValue: value } = schema instanceof z.ZodPrefault ? schema.def : {};
  SETTING_INFO.add(described, {
    ...info,
    ...(shown && { default: shown }),
    ...(value !== undefined && { value }),
  });
  return described;
}

/** Formats the default for display; undefined if there is none, or for a group of settings. */
function formatDefault(schema: z.ZodType): string | undefined {
  if (!(schema instanceof z.ZodPrefault)) return undefined;
  const { defaultValue: value } = schema.def;
  if (typeof value === "object") return undefined;
  return typeof value === "number" ? formatCount(value) : String(value);
}

function listChoices(schema: z.core.$ZodType): string[] {
  if (schema instanceof z.ZodEnum) return schema.options.map(String);
  if (schema instanceof z.ZodUnion) return schema.options.flatMap(listChoices);
  if (schema instanceof z.ZodPipe) return listChoices(schema.in);
  const isWrapper = schema instanceof z.ZodPrefault || schema instanceof z.ZodExactOptional;
  return isWrapper ? listChoices(schema.unwrap()) : [];
}

type Shape = Readonly<Record<string, z.ZodType>>;

/** The settings that do not depend on the target. */
const COMMON_SETTINGS = ["repeat", "target", "seed"];

function listAcceptingTargets(path: string): TargetKind[] {
  return listTargets(({ settings }) => settings.includes(path));
}

/** @param groups the schemas of those entries of `part` that are groups of settings */
export function describeSettings(
  part: Shape,
  groups: Readonly<Record<string, { readonly shape: Shape }>>,
): Setting[] {
  return Object.entries(part).flatMap(([name, schema]) => {
    const targets = listAcceptingTargets(name);
    const own = {
      ...SETTING_INFO.get(schema)!,
      ...(!COMMON_SETTINGS.includes(name) && { targets }),
    };
    // Keys that are common to all groups, such as `as`, have no metadata and are not listed here.
    const members = Object.entries(groups[name]?.shape ?? {}).filter(([, member]) =>
      SETTING_INFO.has(member),
    );
    const children = members.map(([key, member]) => {
      const path = `${name}.${key}`;
      const listing = listAcceptingTargets(path);
      const info = {
        ...SETTING_INFO.get(member)!,
        targets: listing.length > 0 ? listing : targets,
      };
      return { ...info, path, isGroup: false, choices: listChoices(member) };
    });
    const choices = listChoices(schema);
    return [{ ...own, path: name, isGroup: children.length > 0, choices }, ...children];
  });
}

// What the table says of a setting beside the kind of its values.

import { z } from "zod";
import { formatCount } from "../../reports/text/format.ts";
import type { TargetKind } from "./targets.ts";

interface About {
  /** What it is, in sentences. `--help` has the first one. */
  readonly text: string;
  /** The default in words, where it is no single value. */
  readonly default?: string;
  /** As `--help` shows it: `--clients <n>`. Absent for what only a file can say. */
  readonly flag?: string;
  /** Earlier spellings of its flag, which still work. */
  readonly older?: readonly string[];
  /** What a number without a unit has behind these. */
  readonly olderUnit?: string;
  /** The targets that know it; the default is all. */
  readonly targets?: readonly TargetKind[];
}

export interface Setting extends About {
  /** Its place in a part of an experiment file: `load.clients`. */
  readonly path: string;
  /** Whether it only holds others. */
  readonly isGroup: boolean;
  /** The default as a file has it. */
  readonly value?: unknown;
}

const ABOUT = z.registry<About & Pick<Setting, "value">>();

/** Describes a setting, for editors too. */
export function setting<Schema extends z.ZodType>(schema: Schema, about: About): Schema {
  const shown = about.default ?? defaultOf(schema);
  const text = shown === undefined ? about.text : `${about.text} Default: ${shown}.`;
  const described = schema.describe(text);
  const { defaultValue: value } = schema instanceof z.ZodPrefault ? schema.def : {};
  ABOUT.add(described, {
    ...about,
    ...(shown && { default: shown }),
    ...(value !== undefined && { value }),
  });
  return described;
}

/** The default as people read it; undefined for none, and for a group of settings. */
function defaultOf(schema: z.ZodType): string | undefined {
  if (!(schema instanceof z.ZodPrefault)) return undefined;
  const { defaultValue: value } = schema.def;
  if (typeof value === "object") return undefined;
  return typeof value === "number" ? formatCount(value) : String(value);
}

type Shape = Readonly<Record<string, z.ZodType>>;

/** @param groups the settings in those of `part` that are groups */
export function describeSettings(
  part: Shape,
  groups: Readonly<Record<string, { readonly shape: Shape }>>,
): Setting[] {
  return Object.entries(part).flatMap(([name, schema]) => {
    const own = ABOUT.get(schema)!;
    // What all groups have is described once.
    const its = Object.entries(groups[name]?.shape ?? {}).filter(([, each]) => ABOUT.has(each));
    const inside = its.map(([key, each]) => {
      const { targets = own.targets, ...about } = ABOUT.get(each)!;
      return { ...about, ...(targets && { targets }), path: `${name}.${key}`, isGroup: false };
    });
    return [{ ...own, path: name, isGroup: inside.length > 0 }, ...inside];
  });
}

// Gives engines the names that people see. Keys, such as a row's `engine`, never change.
//
//  1. A label is the whole name. Otherwise the name begins with the one that the engine declares,
//     followed by its version if another one ran beside it: `fjall@3.1.9`.
//  2. Variants of an engine add the settings that differ: `lsm tiered`, or
//     `lsm memtableBytes=65536` if the value alone would be unclear.
//  3. Long settings are abbreviated, because the name stands in headlines.
//  4. Engines that would get the same name are numbered, or keep their keys if these are short.

import type { Store } from "../../model/row/store.ts";
import { formatVersionedEngine } from "../../stored/rows.ts";

export interface EngineName {
  readonly name: string;
  /** Whether the name lacks a part of what distinguishes the engine. */
  readonly isAbbreviated: boolean;
}

const SETTINGS_LENGTH_MAX = 40;

/** @param stores by their keys */
export function nameEngines(stores: ReadonlyMap<string, Store>): Map<string, EngineName> {
  const named = [...stores].map(([key, store]) => {
    const variants = [...stores.values()].filter(({ engine, version, label }) => {
      return engine === store.engine && version === store.version && label === store.label;
    });
    const isNamed = store.label !== undefined && variants.length === 1;
    const settings = isNamed ? [] : listShownSettings(store, variants);
    const text = abbreviateSettings(settings);
    const name = [store.label ?? formatVersionedEngine(store), text].filter(Boolean).join(" ");
    return { key, name, isAbbreviated: text !== settings.join(" ") };
  });
  const entries = [...Map.groupBy(named, ({ name }) => name).values()].flatMap((same) => {
    const isLong = same.some(({ key, name }) => key.length > name.length + SETTINGS_LENGTH_MAX);
    // A ranking lists the engines in another order than a result does, and both must agree.
    const sorted = same.toSorted((a, b) => (a.key < b.key ? -1 : 1));
    return sorted.map(({ key, name, isAbbreviated }, i): [string, EngineName] => {
      if (same.length === 1) return [key, { name, isAbbreviated }];
      const isNumbered = isLong || isAbbreviated;
      return [key, { name: isNumbered ? `${name} #${i + 1}` : key, isAbbreviated: isNumbered }];
    });
  });
  return new Map(entries);
}

function listShownSettings({ settings = {} }: Store, variants: readonly Store[]): string[] {
  const all = variants.map((variant) => variant.settings ?? {});
  const names = [...new Set(all.flatMap(Object.keys))];
  const differing = names.filter((name) => new Set(all.map((each) => each[name])).size > 1);
  const isWord = (value = "none") => /^(?!(?:true|false|on|off)$|\d)[^=;\s]+$/.test(value);
  const isSelfExplanatory =
    differing.length === 1 && all.every((each) => isWord(each[differing[0]!]));
  return (differing.length > 0 ? differing : names).flatMap((name) => {
    const value = settings[name];
    return value === undefined ? [] : isSelfExplanatory ? value : `${name}=${value}`;
  });
}

/** Removes the folders of files, and if that is not enough, says only that there are settings. */
export function abbreviateSettings(settings: readonly string[]): string {
  const withoutFolders = settings.map((text) => text.replace(/(?<=^|=)[^=;]*\//, "…/"));
  const texts = [settings, withoutFolders].map((each) => each.join(" "));
  return texts.find(({ length }) => length <= SETTINGS_LENGTH_MAX) ?? "(custom)";
}

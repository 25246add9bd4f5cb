// Renders the native library of each store, and the options in which the stores differ.

import type { ComparisonSet } from "../../analysis/groups.ts";
import { ABSENT } from "../../format.ts";
import {
  getEffectiveOptions,
  getLibraryFacts,
  LIBRARY_HASH_DIGITS,
} from "../../model/row/library.ts";
import { html, type Markup, renderPanel } from "../html/markup.ts";
import { renderSettingsTable } from "./method-section.ts";

/** Returns undefined if no store reports a library. */
export function renderLibraries(
  sets: readonly ComparisonSet[],
  idPrefix: string,
): Markup | undefined {
  const stores = listStores(sets);
  if (stores.length === 0) return undefined;
  const libraries = renderSettingsTable(
    stores.length > 1 ? "Libraries" : `Library of ${stores[0]!.label}`,
    stores.map(({ facts }) => facts),
    stores.map(({ label }) => label),
  );
  // A published result has no options.
  const known = stores.filter(({ options }) => options.length > 0);
  const labels = known.map(({ label }) => label);
  const all = known.map(({ options }) => new Map(options));
  const differing = known.map(({ options }) => {
    return new Map(options.filter(([name, value]) => all.some((each) => each.get(name) !== value)));
  });
  const differences = differing.some(({ size }) => size > 0)
    ? renderSettingsTable("Options that differ", differing, labels)
    : undefined;
  const table = renderSettingsTable("Effective options", all, labels);
  const panel = renderPanel(`${idPrefix}-options`, "All options", "as reported in use", table);
  return html`<div id="${idPrefix}-libraries"><h3>Libraries and options</h3>
${libraries}${differences}</div>${known.length > 0 ? panel : undefined}`;
}

/** A store is listed again for a set in which its options differ, as they do with the cache. */
function listStores(sets: readonly ComparisonSet[]) {
  const stores = sets.flatMap(({ title, groups }) =>
    groups.flatMap(({ subject: { name }, rows: [row] }) => {
      const library = row && getLibraryFacts(row);
      if (library === undefined) return [];
      const { version, sha256, hasAssertions, hasHardwareCrc, optionsFileSha256 } = library;
      const facts = new Map([
        ["Version", version],
        ["SHA-256", sha256.slice(0, LIBRARY_HASH_DIGITS)],
        ["Assertions", hasAssertions ? "yes, which slows it down" : "no"],
        ["Hardware CRC", hasHardwareCrc ? "yes" : "no, which slows writes down"],
      ]);
      if (hasHardwareCrc === undefined) facts.set("Hardware CRC", ABSENT);
      if (optionsFileSha256 !== undefined) {
        facts.set("SHA-256 of the options file", optionsFileSha256.slice(0, LIBRARY_HASH_DIGITS));
      }
      const options = Object.entries(getEffectiveOptions(row!) ?? {}).sort();
      return [{ name, title, facts, options, key: JSON.stringify([name, library, options]) }];
    }),
  );
  const distinct = [...Map.groupBy(stores, ({ key }) => key).values()].map(([first]) => first!);
  return distinct.map((store) => {
    const isRepeated = distinct.some((other) => other !== store && other.name === store.name);
    return { ...store, label: isRepeated ? `${store.name}, ${store.title}` : store.name };
  });
}

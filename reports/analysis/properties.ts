// The properties of a workload, as headings state them.

import { formatCount, formatCountWithNoun } from "../format.ts";
import type { Row } from "../model/result.ts";

type Properties = NonNullable<Row["properties"]>;

/** Headings state these also at their defaults, so to readers who do not know their names. */
const PLAIN_TEXTS = new Map<string, (count: number) => string>([
  ["peekbehind", (count) => `scans start ${formatCountWithNoun(count, "record")} before the head`],
  ["series", (count) => `${formatCount(count)} series`],
]);

/** Returns "" if the workload has no property to state. */
export function formatProperties({
  properties,
  decidingProperties: deciding = {},
}: Pick<Row, "properties" | "decidingProperties">): string {
  const entries = Object.entries({ ...deciding, ...properties });
  const texts = entries.map(([name, value]) => {
    // A workload file may use the same name for something else.
    const format = Object.hasOwn(deciding, name) ? PLAIN_TEXTS.get(name) : undefined;
    return format?.(Number(value)) ?? `${name} ${value}`;
  });
  return texts.sort().join(", ");
}

/** Adds the properties that the user has set, if there are any. */
export function withProperties(row: Row, properties: Properties): Row {
  return Object.keys(properties).length === 0 ? row : { ...row, properties };
}

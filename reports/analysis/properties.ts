// The properties of a workload, as headings state them.

import { formatBytes, formatCount, formatCountWithNoun } from "../format.ts";
import type { Row } from "../model/result.ts";

type Properties = NonNullable<Row["properties"]>;

/** Headings state these also at their defaults, so to readers who do not know their names. */
const PLAIN_TEXTS = new Map<string, (count: number) => string>([
  ["peekbehind", (count) => `scans start ${formatCountWithNoun(count, "record")} before the head`],
  ["series", (count) => `${formatCount(count)} series`],
]);

const SHARE_NAMES = new Map([
  ["readproportion", "reads"],
  ["updateproportion", "updates"],
  ["readmodifywriteproportion", "read-modify-writes"],
  ["insertproportion", "inserts"],
  ["scanproportion", "scans"],
  ["deleteproportion", "deletes"],
]);

/** Returns "" if the workload has no property to state. */
export function formatProperties({
  properties,
  decidingProperties: deciding = {},
}: Pick<Row, "properties" | "decidingProperties">): string {
  const all = { ...deciding, ...properties };
  const shares = describeShares(all);
  const entries = Object.entries(all).filter(([name]) => !(shares && SHARE_NAMES.has(name)));
  const texts = entries.map(([name, value]) => {
    const sizes = shares && describeSizes(name, String(value));
    if (sizes) return sizes;
    // A workload file may use the same name for something else.
    const format = Object.hasOwn(deciding, name) ? PLAIN_TEXTS.get(name) : undefined;
    return format?.(Number(value)) ?? `${name} ${value}`;
  });
  return [...(shares ?? []), ...texts.sort()].join(", ");
}

/** The flags of the traffic set every share, under names that their user has never seen. */
function describeShares(properties: Properties): string[] | undefined {
  const shares = [...SHARE_NAMES].map(([name, text]) => ({
    text,
    weight: Number(properties[name]),
  }));
  const total = shares.reduce((sum, { weight }) => sum + weight, 0);
  if (!(total > 0)) return undefined;
  return shares
    .filter(({ weight }) => weight > 0)
    .map(({ text, weight }) => `${Number(((100 * weight) / total).toPrecision(4))}\u00a0% ${text}`);
}

function describeSizes(name: string, value: string): string | undefined {
  if (name === "keysize" && /^\d+$/.test(value)) return `keys of ${formatBytes(Number(value))}`;
  const [, min, max] = (name === "valuesize" && /^uniform:(\d+),(\d+)$/.exec(value)) || [];
  return min && `values of ${formatBytes(Number(min))} to ${formatBytes(Number(max))}`;
}

/** Adds the properties that the user has set, if there are any. */
export function withProperties(row: Row, properties: Properties): Row {
  return Object.keys(properties).length === 0 ? row : { ...row, properties };
}

// The flags that describe the user's traffic, which `choose`, `engines` and `quorum` share. They
// select the workload `mix`, and become its properties.

import { YCSB_THETA } from "../../workloads/generators/zipfian.ts";
import { quoteInput } from "../../workloads/nearest.ts";
import { UsageError } from "../system/usage.ts";
import type { Field, Spec } from "./fields.ts";
import { parseBytes, parseCount, parseNumber, parseValues } from "./numbers.ts";
import { buildTraffic, TRAFFIC_KINDS, type Traffic } from "./traffic.ts";
import { computeMeanBytes, parseValueFlag } from "./value-size.ts";

export const DEFAULT_KEY_BYTES = 16;

export const TRAFFIC_FIELDS: readonly Field[] = [
  { flag: "--reads <share>", text: "single-record reads, such as 80%" },
  { flag: "--updates <share>", text: "writes to existing records" },
  { flag: "--rewrites <share>", text: "read-modify-writes of existing records" },
  { flag: "--inserts <share>", text: "writes of new records" },
  { flag: "--scans <share>", text: "reads of several records in key order" },
  { flag: "--deletes <share>", text: "deletes of the oldest records" },
  { flag: "--scan-length <n>", text: "records per scan (default: 50)" },
  { flag: "--key <bytes>", text: `size of a key (default: ${DEFAULT_KEY_BYTES})` },
  {
    flag: "--skew <n>",
    text: "uniform, latest, or a Zipf exponent (default: zipfian, which is 0.99)",
    choices: ["zipfian", "uniform", "latest"],
  },
  { flag: "--like <workload>", text: "start from a YCSB mix: workloada to workloadf" },
];

/** For the commands whose size is otherwise a number of records. */
export const DATA_FIELD: Field = {
  flag: "--data <bytes>",
  text: "total size of keys and values, instead of --records",
};

const KINDS = TRAFFIC_KINDS.map(({ flag }) => flag);
const NAMES = [...KINDS, "scanLength", "key", "skew", "like"] as const;

export type TrafficFlags = Readonly<Partial<Record<(typeof NAMES)[number], string>>>;

/** Returns the first of the given flags that describe a mix of operations, without its dashes. */
export function findTrafficFlag(spec: TrafficFlags): string | undefined {
  return NAMES.find((name) => spec[name] !== undefined)?.replace("scanLength", "scan-length");
}

/** Whether commas separate the values of this flag. 0,99 is one exponent with a decimal comma. */
export function isTrafficList(name: string, text: string): boolean {
  if (name === "skew" && /^\d+,\d+$/.test(text)) return false;
  return name === "data" || NAMES.some((each) => each === name);
}

/** Throws UsageError, and WorkloadError for shares that do not add up. */
export function readTraffic(spec: TrafficFlags): Traffic {
  const { key = String(DEFAULT_KEY_BYTES), like, scanLength, skew } = spec;
  return buildTraffic({
    percent: readPercentages(spec),
    ...(like !== undefined && { like }),
    ...(scanLength !== undefined && {
      scanLength: parseCount("--scan-length", scanLength, { min: 1 }),
    }),
    keyBytes: parseBytes("--key", key, { min: 8, max: 65_534 }),
    ...(skew !== undefined && { skew: parseSkew(skew) }),
  });
}

/**
 * Replaces the flags of the traffic by `workload` and `property`. Throws like `readTraffic`.
 *
 * @param selectors the command's other fields that select a workload
 */
export function expandTraffic(spec: Spec, selectors: readonly string[]): Spec {
  const flag = findTrafficFlag(spec);
  if (flag === undefined) return spec;
  const other = selectors.find((name) => name in spec && spec[name] !== "mix");
  if (other !== undefined) {
    // db_bench has counts under two of these names.
    const isCount = other === "benchmarks" && /^\d+$/.test(String(spec.reads ?? spec.deletes));
    const fix = isCount ? `replace --${flag} with --operations` : `remove it, or --${flag}`;
    throw new UsageError(`--${other} defines the operations and keys; ${fix}`);
  }
  const listed = NAMES.find((name) => isListed(name, spec[name]));
  if (listed !== undefined)
    throw new UsageError(`--${findTrafficFlag({ [listed]: "" })} accepts only one value here`);
  const own = Object.entries(readTraffic(spec).properties).map((entry) => entry.join("="));
  const rest = Object.entries(spec).filter(([name]) => !NAMES.some((each) => each === name));
  const property = [...own, ...((spec.property ?? []) as readonly string[])];
  return { ...Object.fromEntries(rest), workload: "mix", property };
}

function isListed(name: string, text: Spec[string] | undefined): boolean {
  if (typeof text !== "string" || !isTrafficList(name, text)) return false;
  return parseValues(`--${name}`, text).length > 1;
}

/**
 * Replaces `data` by `records`. Throws UsageError.
 *
 * @param value the size of a value, unless the spec has one
 */
export function expandData({ data, ...spec }: Spec, value: string): Spec {
  if (typeof data !== "string") return spec;
  if ("records" in spec)
    throw new UsageError("--data and --records both set the size; remove one of them");
  const [size, another] = parseValues("--value", String(spec.value ?? value));
  if (another !== undefined)
    throw new UsageError("--data accepts only one --value here; use --records instead");
  const properties = (spec.property ?? []) as readonly string[];
  const keyBytes = Number(properties.findLast((it) => it.startsWith("keysize="))?.split("=")[1]);
  const recordBytes = computeMeanBytes(parseValueFlag(size!)) + (keyBytes || DEFAULT_KEY_BYTES);
  const counts = parseValues("--data", data).map((text) => {
    return Math.round(parseData(text, recordBytes) / recordBytes);
  });
  return { ...spec, records: counts.join(", ") };
}

/** Throws UsageError if `--data` is below `bytesMin`, as it is when its unit is missing. */
export function parseData(data: string, bytesMin: number): number {
  const dataBytes = parseBytes("--data", data, { min: 1 });
  if (dataBytes >= bytesMin) return dataBytes;
  throw new UsageError(`--data ${data} is smaller than one record; add a unit, such as 200MB`);
}

export function hasShares(spec: TrafficFlags): boolean {
  return KINDS.some((kind) => spec[kind] !== undefined);
}

function readPercentages(spec: TrafficFlags) {
  const given = KINDS.filter((kind) => spec[kind] !== undefined);
  return Object.fromEntries(given.map((kind) => [kind, parsePercentage(`--${kind}`, spec[kind]!)]));
}

/** YCSB writes 1 for all operations. The 1 is unambiguous if the shares add up to 100. */
export function explainBareOnes(spec: TrafficFlags): string[] {
  const total = Object.values(readPercentages(spec)).reduce((sum, percent) => sum + percent, 0);
  if (total === 100) return [];
  return KINDS.filter((kind) => Number(spec[kind]?.replace(",", ".")) === 1).map((kind) => {
    return `--${kind} ${spec[kind]} means 1 % of the operations; write 1%, or 100% for all of them`;
  });
}

function parsePercentage(flag: string, text: string): number {
  if (flag === "--reads" && /^[a-z_,]+$/i.test(text))
    throw new UsageError("--reads takes a share, such as 80%; for a level, use --read-level");
  if (/^--(?:reads|deletes)$/.test(flag) && Number(text) > 100) {
    const fix = `to convert a db_bench command, replace ${flag} with --operations`;
    throw new UsageError(`${flag} takes a share, such as 80%; ${fix}`);
  }
  const percent = parseNumber(flag, text.trim().replace(/\s*%$/, ""), { min: 0, max: 100 });
  if (percent > 0 && percent < 1 && !text.includes("%")) {
    throw new UsageError(
      `${flag} ${text} would be less than one percent; did you mean ${100 * percent}%?`,
    );
  }
  return percent;
}

/** Accepts an exponent, or a name of YCSB's `requestdistribution`. */
function parseSkew(text: string): number | "latest" {
  if (!/^[a-z]/i.test(text)) return parseNumber("--skew", text, { min: 0, max: 10 });
  if (text === "zipfian") return YCSB_THETA;
  if (text === "uniform") return 0;
  if (text === "latest") return text;
  throw new UsageError(
    `unknown --skew ${quoteInput(text)}; expected zipfian, uniform, latest, or an exponent ` +
      "such as 0.8",
  );
}

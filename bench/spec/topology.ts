// Reads and checks the distances between data centres, and the data centres of the clients.

import { z } from "zod";
import { WAN_MS_MAX, type Wan } from "../../cluster/transport/wan.ts";
import { quoteInput, suggestNames } from "../../workloads/nearest.ts";
import { parseList, UsageError } from "../system/usage.ts";
import { duration, name } from "./kinds.ts";
import { parseDuration, parseValues } from "./numbers.ts";

const RANGE = { min: 0, max: WAN_MS_MAX };

/** One distance in milliseconds, or one for each pair of data centres, such as `eu-us`. */
export type Distances = number | Readonly<Record<string, number>>;

export const distances = z.union(
  [duration(RANGE), z.record(z.string(), duration(RANGE))],
  "expected a time such as 40ms, or one for each pair of data centres: {eu-us: 40ms, ...}",
);

/** The list is one value, and does not stand for several runs. */
export const clientCentres = z
  .union([name, z.array(name).min(1)], "expected a data centre, or a list of them")
  .transform((given) => [[...new Set([given].flat())]]);

/** Parses `40ms`, `0` or `a-b:2ms,a-c:70ms,b-c:70ms`. Throws UsageError. */
export function parseWanFlag(text: string): Distances {
  const parseTime = (flag: string, time: string) => {
    return time.trim() === "0" ? 0 : parseDuration(flag, time, RANGE);
  };
  if (!/[:=]/.test(text) && parseValues("--wan", text).length === 1)
    return parseTime("--wan", text);
  const pairs = new Map<string, number>();
  for (const item of parseList("--wan", text)) {
    const [, pair, time] = /^(.+?)\s*[:=]\s*(.*)$/.exec(item) ?? [];
    if (pair === undefined) {
      const form = "one time, or one for each pair, such as a-b:2ms,a-c:70ms,b-c:70ms";
      throw new UsageError(`--wan takes ${form}; got ${quoteInput(text)}`);
    }
    if (pairs.has(pair)) throw new UsageError(`--wan: ${pair} is listed twice; remove one`);
    pairs.set(pair, parseTime(`--wan ${pair}`, time!));
  }
  return Object.fromEntries(pairs);
}

/** Equal distances become a single one, so that both spellings give the same run. */
export function toWan(given: Distances, centres: readonly string[]): Wan {
  if (typeof given === "number") return { wanMs: given };
  const times = Object.values(given);
  const wanMs = Math.max(0, ...times);
  const isUniform = times.every((ms) => ms === wanMs) && !findPairProblem(given, centres);
  return isUniform ? { wanMs } : { wanMs, wanPairsMs: given };
}

/** Returns undefined if the pairs name each two of the data centres exactly once. */
export function findPairProblem(
  pairsMs: Readonly<Record<string, number>>,
  centres: readonly string[],
): string | undefined {
  // A name may contain a hyphen, so a pair is found by its text, and never split.
  const pairs = centres.flatMap((a, i) => {
    return centres.slice(i + 1).map((b) => [`${a}-${b}`, `${b}-${a}`] as const);
  });
  for (const given of Object.keys(pairsMs)) {
    const count = pairs.filter((names) => names.includes(given as never)).length;
    if (count > 1) return `${given} can mean several pairs; rename a data centre`;
    if (count === 1) continue;
    const known = pairs.length === 0 ? "there is only one" : `use ${pairs.map(([it]) => it)}`;
    return `${quoteInput(given)} is not a pair of the data centres; ${known}`;
  }
  const twice = pairs.find((names) => names.every((each) => each in pairsMs));
  if (twice !== undefined) return `${twice.join(" and ")} are the same pair; remove one`;
  const missing = pairs.filter((names) => !names.some((each) => each in pairsMs));
  if (missing.length === 0) return undefined;
  return `each pair of data centres needs a distance; add ${missing.map(([it]) => it).join(", ")}`;
}

/** Returns undefined if each of the clients' data centres has replicas. */
export function findClientCentreProblem(
  given: readonly string[] | undefined,
  replicas: Readonly<Record<string, number>>,
): string | undefined {
  const known = Object.keys(replicas).filter((dc) => replicas[dc]! > 0);
  const unknown = given?.find((dc) => !known.includes(dc));
  if (unknown === undefined) return undefined;
  const fix = suggestNames(unknown, known);
  return `no data centre with replicas is named ${quoteInput(unknown)}; ${fix}`;
}

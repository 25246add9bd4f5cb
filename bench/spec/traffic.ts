// Converts the user's description of their traffic (operation percentages, sizes and skew) to the
// properties of the `mix` workload.

import { WorkloadError } from "../../workloads/errors.ts";
import { findPreset } from "../../workloads/ycsb/presets.ts";

/** The kinds of operation, each with its flag, its workload property and its name in messages. */
export const TRAFFIC_KINDS = [
  { flag: "reads", property: "readproportion", text: "reads" },
  { flag: "updates", property: "updateproportion", text: "updates" },
  { flag: "inserts", property: "insertproportion", text: "inserts" },
  { flag: "scans", property: "scanproportion", text: "scans" },
  { flag: "deletes", property: "deleteproportion", text: "deletes" },
  { flag: "rewrites", property: "readmodifywriteproportion", text: "read-modify-writes" },
] as const;

type Kind = (typeof TRAFFIC_KINDS)[number]["flag"];

export interface TrafficSpec {
  /** Percentage by kind of operation. Any remainder is assigned to either reads or updates. */
  readonly percent: Readonly<Partial<Record<Kind, number>>>;
  /** A YCSB core workload that supplies the percentages that are not specified. */
  readonly like?: string;
  readonly scanLength?: number;
  readonly keyBytes?: number;
  /** The Zipf exponent (0 for uniform), or "latest" to favour the newest records. */
  readonly skew?: number | "latest";
}

export interface Traffic {
  /** The properties of the workload `mix`. */
  readonly properties: Readonly<Record<string, string>>;
  readonly isWriting: boolean;
  /** A description of the mix, such as "80 % reads, 20 % updates". */
  readonly text: string;
}

/** Throws a WorkloadError (WORKLOAD_VALUE) if the percentages are inconsistent. */
export function buildTraffic(spec: TrafficSpec): Traffic {
  const preset = spec.like === undefined ? undefined : findPreset(spec.like).properties;
  const given = { ...getPresetPercentages(preset), ...spec.percent };
  const percentages = fillRemainder(given);
  const { inserts = 0, deletes = 0 } = percentages;
  if (deletes > inserts) {
    throw new WorkloadError(
      "WORKLOAD_VALUE",
      `${deletes} % deletes and ${inserts} % inserts would empty the store; use at least ` +
        `--inserts ${deletes}%`,
    );
  }
  const used = TRAFFIC_KINDS.filter(({ flag }) => (percentages[flag] ?? 0) > 0);
  const skew = spec.skew ?? (preset?.requestdistribution === "latest" ? "latest" : undefined);
  return {
    properties: {
      ...Object.fromEntries(
        TRAFFIC_KINDS.map((kind) => [kind.property, String(percentages[kind.flag] ?? 0)]),
      ),
      ...(spec.scanLength === undefined ? {} : { scanlength: String(spec.scanLength) }),
      ...(spec.keyBytes === undefined ? {} : { keysize: String(spec.keyBytes) }),
      ...(skew === "latest" ? { requestdistribution: skew } : {}),
      ...(typeof skew === "number" ? { skew: String(skew) } : {}),
    },
    isWriting: used.some(({ flag }) => flag !== "reads" && flag !== "scans"),
    text: formatOperationMix(percentages),
  };
}

/** A description of the mix, such as "80 % reads, 20 % updates". */
export function formatOperationMix(percentages: TrafficSpec["percent"]): string {
  const used = TRAFFIC_KINDS.filter(({ flag }) => (percentages[flag] ?? 0) > 0);
  return used
    .map(({ flag, text }) => `${Number(percentages[flag]!.toFixed(2))} % ${text}`)
    .join(", ");
}

function getPresetPercentages(preset: Readonly<Record<string, string>> | undefined) {
  if (preset === undefined) return {};
  return Object.fromEntries(
    TRAFFIC_KINDS.filter(({ property }) => Number(preset[property] ?? 0) > 0).map((kind) => [
      kind.flag,
      100 * Number(preset[kind.property]),
    ]),
  ) as Partial<Record<Kind, number>>;
}

/** Assigns the remainder up to 100 % to reads, or to updates if reads are specified. */
function fillRemainder(given: Partial<Record<Kind, number>>): Partial<Record<Kind, number>> {
  const sum = Object.values(given).reduce((total, each) => total + each, 0);
  if (sum === 0 && Object.keys(given).length === 0) return { reads: 50, updates: 50 };
  if (Math.abs(sum - 100) < 1e-6) return given;
  const rest = (["reads", "updates"] as const).find((kind) => given[kind] === undefined);
  if (sum < 100 && rest !== undefined) return { ...given, [rest]: 100 - sum };
  const flags = Object.entries(given).map(([kind, share]) => `--${kind} ${share}%`);
  const total = Number(sum.toFixed(2));
  throw new WorkloadError(
    "WORKLOAD_VALUE",
    `${flags.join(" ")} must add up to 100 %, got ${total} %`,
  );
}

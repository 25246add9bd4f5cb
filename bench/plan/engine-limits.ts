// Checks the settings of a run against the capabilities of an engine. Each check returns the reason
// why a setting is unsupported, or undefined. `subject` is the grammatical subject of that message:
// the engine's name, or "it" if the caller prints the name first.

import { type Capabilities, DURABILITIES, type Durability } from "../../engines/engine.ts";
import { TraceWorkload } from "../../workloads/patterns/trace.ts";
import type { Workload } from "../../workloads/workload.ts";
import type { PlannedRun } from "./planned-run.ts";

type Supports<Name extends keyof Capabilities> = Pick<Capabilities, Name>;

export function durabilityLimit(
  durability: Durability,
  supports: Supports<"durability">,
  who = "it",
): string | undefined {
  if (supports.durability.includes(durability)) return undefined;
  const given = DURABILITIES.filter((level) => supports.durability.includes(level));
  return `${who} does not support durability ${durability}, only ${given.join(", ")}`;
}

export function coldLimit(
  { cold = false }: Pick<PlannedRun, "cold">,
  { persistent }: Supports<"persistent">,
  who = "it",
): string | undefined {
  if (!cold || persistent) return undefined;
  return `${who} does not store data in files, so a cold start is not supported; remove cold`;
}

/** Checks that each load generator has at least one client. This applies to every store. */
export function generatorLimit({
  cores = 1,
  clients,
}: Pick<PlannedRun, "cores" | "clients">): string | undefined {
  if (cores <= clients) return undefined;
  return `${cores} load generators require at least ${cores} clients, got ${clients}`;
}

interface Demand {
  /** Whether the size is that of a key or of a value. */
  readonly what: "key" | "value";
  readonly bytes: number;
  /** Where the size comes from, for messages: `line 3 of a.csv`. */
  readonly by: string;
  /** The setting to report the error at. */
  readonly at: "value" | "trace";
}

/** Returns the sizes of the longest keys and values of a run. */
export function demandsOf(
  { name, trace }: Pick<PlannedRun["workload"], "name" | "trace">,
  workload: Workload,
  bytes = workload.recordBytesMax,
): Demand[] {
  const value = { what: "value", bytes, at: "value" } as const;
  if (!(workload instanceof TraceWorkload)) return [{ ...value, by: name }];
  const { longestKey, largestValue } = workload.trace;
  const demand = (what: Demand["what"], { line, bytes }: typeof longestKey): Demand => {
    return { what, bytes, by: `line ${line} of ${trace}`, at: "trace" };
  };
  return [demand("key", longestKey), demand("value", largestValue), { ...value, by: "`value`" }];
}

/** Reports the first key or value size that exceeds the engine's limit. */
export function sizeLimit(
  supports: Supports<"maxKeyBytes" | "maxValueBytes">,
  demands: readonly Demand[],
  who = "it",
): { readonly reason: string; readonly at: Demand["at"] } | undefined {
  const limits = { key: supports.maxKeyBytes, value: supports.maxValueBytes };
  const wrong = demands.find(({ what, bytes }) => bytes > limits[what]);
  if (wrong === undefined) return undefined;
  const { what, bytes, by, at } = wrong;
  const most = `${who} supports ${what}s of up to ${sizeText(limits[what])}`;
  return { reason: `${most}, but ${by} requires ${sizeText(bytes)}`, at };
}

function sizeText(bytes: number): string {
  return bytes > 0 && bytes % 2 ** 20 === 0 ? `${bytes / 2 ** 20} MiB` : `${bytes} bytes`;
}

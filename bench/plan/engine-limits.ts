// Checks the settings of a run against the capabilities of an engine. Each check returns the reason
// why a setting is unsupported, or undefined. `subject` is the grammatical subject of that message:
// the engine's name, or "it" if the caller prints the name first.

import { type Capabilities, DURABILITIES, type Durability } from "../../engines/engine.ts";
import { TraceWorkload } from "../../workloads/patterns/trace.ts";
import { StepWorkload } from "../../workloads/steps/step-workload.ts";
import type { Workload } from "../../workloads/workload.ts";
import { isEmbedded } from "../targets.ts";
import type { PlannedRun } from "./planned-run.ts";

type Supports<Name extends keyof Capabilities> = Pick<Capabilities, Name>;

export function findDurabilityProblem(
  durability: Durability,
  supports: Supports<"durability">,
  subject = "it",
): string | undefined {
  if (supports.durability.includes(durability)) return undefined;
  const supported = DURABILITIES.filter((level) => supports.durability.includes(level));
  return `${subject} does not support durability ${durability}, only ${supported.join(", ")}`;
}

/** Only an engine applies a batch as one write; other stores get one request per key. */
export function findBatchProblem(
  { target }: Pick<PlannedRun, "target">,
  workload: Workload,
  supports: Supports<"atomicBatch">,
  subject = "it",
): string | undefined {
  const isRequired = workload instanceof StepWorkload && workload.requires.includes("atomicBatch");
  if (!isRequired || (isEmbedded(target) && supports.atomicBatch)) return undefined;
  return `${subject} does not support atomic batches`;
}

interface SizeRequirement {
  /** Whether the size is that of a key or of a value. */
  readonly what: "key" | "value";
  readonly bytes: number;
  /** Where the size comes from, for messages: `line 3 of a.csv`. */
  readonly by: string;
  /** The setting to report the error at. */
  readonly at: "value" | "trace";
}

/** Returns the sizes of the longest keys and values of a run. */
export function listSizeRequirements(
  { name, trace }: Pick<PlannedRun["workload"], "name" | "trace">,
  workload: Workload,
  bytes = workload.recordBytesMax,
): SizeRequirement[] {
  const value = { what: "value", bytes, at: "value" } as const;
  if (!(workload instanceof TraceWorkload)) return [{ ...value, by: name }];
  const { longestKey, largestValue } = workload.trace;
  const toRequirement = (
    what: SizeRequirement["what"],
    { line, bytes }: typeof longestKey,
  ): SizeRequirement => {
    return { what, bytes, by: `line ${line} of ${trace}`, at: "trace" };
  };
  return [
    toRequirement("key", longestKey),
    toRequirement("value", largestValue),
    { ...value, by: "`value`" },
  ];
}

/** Reports the first key or value size that exceeds the engine's limit. */
export function findSizeProblem(
  supports: Supports<"maxKeyBytes" | "maxValueBytes">,
  requirements: readonly SizeRequirement[],
  subject = "it",
): { readonly reason: string; readonly at: SizeRequirement["at"] } | undefined {
  const limits = { key: supports.maxKeyBytes, value: supports.maxValueBytes };
  const oversized = requirements.find(({ what, bytes }) => bytes > limits[what]);
  if (oversized === undefined) return undefined;
  const { what, bytes, by, at } = oversized;
  const limitDescription = `${subject} supports ${what}s of up to ${formatSize(limits[what])}`;
  return { reason: `${limitDescription}, but ${by} requires ${formatSize(bytes)}`, at };
}

function formatSize(bytes: number): string {
  return bytes > 0 && bytes % 2 ** 20 === 0 ? `${bytes / 2 ** 20} MiB` : `${bytes} bytes`;
}

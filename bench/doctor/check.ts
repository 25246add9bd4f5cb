// The result of a single check of `doctor`, and the verdict over all checks.

/** Names of the checks, each of which is reported once. */
export type CheckName =
  | "governor"
  | "turbo"
  | "hyper-threading"
  | "cores"
  | "load average"
  | "other processes"
  | "stolen time"
  | "CPU quota"
  | "CPU noise"
  | "timer"
  | "clock"
  | "file system"
  | "disk sync"
  // Whether write-ahead logs can be written through a memory mapping.
  | "mapped log"
  | "free space"
  | "swap"
  | "memory pressure";

export interface DoctorCheck {
  readonly name: CheckName;
  /** `unknown` means that the system does not report the value, or that it was not measured. */
  readonly state: "good" | "poor" | "unknown";
  /** What the check observed. */
  readonly found: string;
  /**
   * Advice: a command or other fix, or empty if nothing is wrong. The name is part of the JSON
   * output.
   */
  readonly cure: string;
}

/**
 * Advisory checks: failing them does not make the machine unfit, but may explain differences
 * between results.
 */
const ADVISORY_CHECKS: ReadonlySet<CheckName> = new Set([
  "turbo",
  "hyper-threading",
  "cores",
  "mapped log",
]);

/**
 * Checks that measure instead of reading a setting. Virtual machines and other systems may hide
 * every setting, so a verdict needs at least these.
 */
const MEASURED_CHECKS: ReadonlySet<CheckName> = new Set(["CPU noise", "timer", "disk sync"]);

export function createGoodCheck(name: CheckName, found: string): DoctorCheck {
  return { name, state: "good", found, cure: "" };
}

export function createPoorCheck(name: CheckName, found: string, advice: string): DoctorCheck {
  return { name, state: "poor", found, cure: advice };
}

export function createUnknownCheck(name: CheckName, found: string, advice = ""): DoctorCheck {
  return { name, state: "unknown", found, cure: advice };
}

/** Whether this check alone makes the machine unfit for benchmarks. */
export function isDisqualifying({ name, state }: DoctorCheck): boolean {
  return state === "poor" && !ADVISORY_CHECKS.has(name);
}

/**
 * The overall verdict, as it appears in the JSON output. "fit" means suitable for benchmarks, and
 * "cannot tell" means inconclusive.
 */
export type Fitness = "fit" | "unfit" | "cannot tell";

export function evaluateFitness(checks: readonly DoctorCheck[]): Fitness {
  if (checks.some(isDisqualifying)) return "unfit";
  const isMeasured = (name: CheckName) =>
    checks.some((check) => check.name === name && check.state !== "unknown");
  return [...MEASURED_CHECKS].every(isMeasured) ? "fit" : "cannot tell";
}

/** Sorts the checks from worst to best. The sort is stable. */
export function sortWorstFirst(checks: readonly DoctorCheck[]): DoctorCheck[] {
  const rank = (check: DoctorCheck) => {
    if (isDisqualifying(check)) return 0;
    return { poor: 1, unknown: 2, good: 3 }[check.state];
  };
  return [...checks].sort((a, b) => rank(a) - rank(b));
}

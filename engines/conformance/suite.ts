// The conformance suite for all engines: the built-in engines, the adapters for native stores, and
// user-written engines.
//
// A case applies if the engine declares the required capabilities in `supports`. Each case runs in
// its own folders and yields one result. The suite does not depend on a test framework.

import type { EngineModule } from "../engine.ts";
import {
  CaseContext,
  type ConformanceCase,
  type ConformanceOptions,
  findSkipReason,
  listTestedCapabilities,
  type Rule,
} from "./case.ts";
import { basicsCases } from "./cases/basics.ts";
import { batchesCases } from "./cases/batches.ts";
import { crashCases } from "./cases/crash.ts";
import { damageCases } from "./cases/damage.ts";
import { durabilityCases } from "./cases/durability.ts";
import { errorsCases } from "./cases/errors.ts";
import { deletedRangeCases } from "./cases/gaps.ts";
import { limitsCases } from "./cases/limits.ts";
import { lockingCases } from "./cases/locking.ts";
import { maintenanceCases } from "./cases/maintenance.ts";
import { tuningProfileCases } from "./cases/profiles.ts";
import { randomizedCases } from "./cases/randomized.ts";
import { reopenCases } from "./cases/reopen.ts";
import { cursorsCases, scansCases } from "./cases/scans.ts";
import { snapshotsCases } from "./cases/snapshots.ts";
import { statsCases } from "./cases/stats.ts";
import { threadsCases } from "./cases/threads.ts";
import { describeError, InconclusiveError } from "./expect.ts";

export type { ConformanceCase, ConformanceOptions, Rule } from "./case.ts";

/** The part of a result that describes the case. */
interface ConformanceCaseInfo {
  readonly name: string;
  /** The rule of the contract that the case tests. */
  readonly rule: Rule;
  /**
   * The declared capabilities that the case tests, such as "scanIsolation" or "durability sync".
   */
  readonly claims: readonly string[];
}

/**
 * `not-applicable` means that the engine does not support the feature, or that the behaviour cannot
 * be observed from outside.
 */
export type Outcome =
  | { readonly outcome: "passed" }
  | { readonly outcome: "failed"; readonly message: string }
  | { readonly outcome: "not-applicable"; readonly reason: string };

export type ConformanceResult = ConformanceCaseInfo & Outcome;

export interface ConformanceReport {
  readonly engine: string;
  readonly version: string;
  readonly seed: number;
  readonly passed: number;
  readonly failed: number;
  readonly notApplicable: number;
  /** The results, in the order in which the cases ran. */
  readonly results: readonly ConformanceResult[];
}

/** Returns all cases in the order in which they run, simple cases first. */
export function conformanceCases(): readonly ConformanceCase[] {
  return [
    ...errorsCases,
    ...basicsCases,
    ...limitsCases,
    ...batchesCases,
    ...scansCases,
    ...deletedRangeCases,
    ...cursorsCases,
    ...snapshotsCases,
    ...reopenCases,
    ...maintenanceCases,
    ...statsCases,
    ...tuningProfileCases,
    ...lockingCases,
    ...durabilityCases,
    ...randomizedCases,
    ...crashCases,
    ...threadsCases,
    ...damageCases,
  ];
}

/**
 * Returns the description of a case as it appears in its result: name, rule and tested
 * capabilities. Despite its name, which is part of the public API, this function does not run or
 * evaluate the case.
 */
export function judgedCase(testCase: ConformanceCase): ConformanceCaseInfo {
  return { name: testCase.name, rule: testCase.rule, claims: listTestedCapabilities(testCase) };
}

/** Runs one case. Never throws: failures are in the result. */
export async function runConformanceCase(
  testCase: ConformanceCase,
  module: EngineModule,
  options: ConformanceOptions,
): Promise<ConformanceResult> {
  const caseInfo = judgedCase(testCase);
  const reason = findSkipReason(testCase, module.supports, options);
  if (reason !== undefined) return { ...caseInfo, outcome: "not-applicable", reason };
  const context = new CaseContext(module, options, testCase.name, testCase.calls);
  let failure: unknown;
  try {
    await testCase.run(context);
  } catch (error) {
    failure = error;
  }
  try {
    await context.finish();
  } catch (error) {
    failure ??= error;
  }
  if (failure === undefined) return { ...caseInfo, outcome: "passed" };
  if (failure instanceof InconclusiveError) {
    return { ...caseInfo, outcome: "not-applicable", reason: failure.message };
  }
  return { ...caseInfo, outcome: "failed", message: describeError(failure) };
}

/**
 * Runs all cases on an engine, one after the other, and calls `onResult` after each. Never throws:
 * failures are in the report.
 */
export async function runConformance(
  module: EngineModule,
  options: ConformanceOptions,
  onResult: (result: ConformanceResult) => void = () => {},
): Promise<ConformanceReport> {
  const results: ConformanceResult[] = [];
  for (const testCase of conformanceCases()) {
    const result = await runConformanceCase(testCase, module, options);
    results.push(result);
    onResult(result);
  }
  const count = (outcome: ConformanceResult["outcome"]): number =>
    results.filter((result) => result.outcome === outcome).length;
  return {
    engine: module.name,
    version: module.version(),
    seed: options.seed ?? 1,
    passed: count("passed"),
    failed: count("failed"),
    notApplicable: count("not-applicable"),
    results,
  };
}

// Runs cases of `ringbench conform` on the engine of a run, with the run's settings.

import path from "node:path";
import type { ConformanceCase } from "../../../engines/conformance/case.ts";
import type { Outcome } from "../../../engines/conformance/suite.ts";
import {
  type SuperviseOptions,
  superviseConformance,
} from "../../../engines/conformance/supervisor.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { DataDir } from "../../system/data-dir.ts";

export type CaseResult = Outcome & { readonly testCase: ConformanceCase };

interface CaseRunOptions extends Pick<SuperviseOptions, "asMeasured" | "signal"> {
  /** The parent of the temporary folder. */
  readonly dataParent: string;
  /** A slow engine is not a wrong one, so the cases are given up after this time. */
  readonly timeoutMs: number;
}

/** The suite is loaded on demand, since most commands measure no engine of a user. */
export async function listCases(): Promise<readonly ConformanceCase[]> {
  return (await import("../../../engines/conformance/suite.ts")).conformanceCases();
}

/** Returns the results in the order of the cases. The last ones are missing if time ran out. */
export async function runCases(
  { engine, engineSettings, cacheBytes }: PlannedRun,
  cases: readonly ConformanceCase[],
  { dataParent, timeoutMs, signal, asMeasured }: CaseRunOptions,
): Promise<CaseResult[]> {
  if (cases.length === 0) return [];
  using dataDir = new DataDir(dataParent);
  const byName = new Map(cases.map((testCase) => [testCase.name, testCase]));
  const results: CaseResult[] = [];
  const timeout = new AbortController();
  await superviseConformance({
    specifier: engine,
    settings: engineSettings,
    // The small cache of the cases makes a store rotate its log, but settings may need the run's.
    ...(Object.keys(engineSettings).length > 0 && { cacheBytes }),
    // Runs open scratch stores (session.ts), and an engine might treat these differently.
    scratch: true,
    asMeasured,
    tempDir: dataDir.path,
    seed: 1,
    deadlineMs: 6 * timeoutMs,
    signal: AbortSignal.any([signal, timeout.signal]),
    onLoaded: (_, listed) => listed.filter(({ name }) => byName.has(name)),
    onBegin: () => AbortSignal.timeout(timeoutMs).addEventListener("abort", () => timeout.abort()),
    onResult(result) {
      // A result may be published, and must not name the folders of this machine.
      const failure = result.outcome === "failed" && {
        message: result.message.replaceAll(dataDir.path + path.sep, ""),
      };
      results.push({ ...result, ...failure, testCase: byName.get(result.name)! });
    },
    // An engine that cannot be loaded fails in its run, with a better message.
  }).catch(() => {});
  return results;
}

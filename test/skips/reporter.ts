// Prints why tests were skipped, and fails the run if a test was skipped unnecessarily. A run that
// selects tests by name (`-t`) skips all others, so it is not checked.

import type { Reporter, TestModule, TestRunEndReason, Vitest } from "vitest/node";
import { checkSkips, listSkipReasons } from "./skips.ts";

export class SkipReporter implements Reporter {
  #vitest: Vitest | undefined;

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestRunEnd(modules: readonly TestModule[], _errors: unknown, reason: TestRunEndReason): void {
    if (reason === "interrupted" || this.#vitest?.config.testNamePattern) return;
    const names: string[] = [];
    for (const module of modules) {
      // A failed hook skips the tests after it, and that failure has already been reported.
      if (!module.ok()) continue;
      for (const test of module.children.allTests("skipped")) {
        names.push(`${module.relativeModuleId} > ${test.fullName}`);
      }
    }
    const { lines, problems } = checkSkips(names, listSkipReasons(process.env));
    for (const line of [...lines, ...problems]) process.stdout.write(`${line}\n`);
    if (problems.length > 0) process.exitCode = 1;
  }
}

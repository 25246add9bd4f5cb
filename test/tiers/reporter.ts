// Vitest's JSON report, with the added field `fileTimes`. Vitest's own times run from the first
// test of a file to the last, so they miss the work that a file does in `beforeAll` or when it is
// imported.

import fs from "node:fs";
import { JsonReporter, type TestModule } from "vitest/node";
import type { FileTime } from "./tiers.ts";

export class TimedJsonReporter extends JsonReporter {
  readonly #outputFile: string;

  constructor(outputFile: string) {
    super({ outputFile });
    this.#outputFile = outputFile;
  }

  override async onTestRunEnd(modules: readonly TestModule[]): Promise<void> {
    await super.onTestRunEnd(modules);
    const fileTimes = modules.map((module): FileTime => {
      const { collectDuration, duration } = module.diagnostic();
      return { file: module.relativeModuleId, timeMs: Math.round(collectDuration + duration) };
    });
    const report = JSON.parse(fs.readFileSync(this.#outputFile, "utf8"));
    fs.writeFileSync(this.#outputFile, JSON.stringify({ ...report, fileTimes }));
  }
}

// Starts the slowest files first, so that no worker is left alone with one at the end of a run.
// Vitest's own order does that only where it has cached an earlier run, which CI has not.

import path from "node:path";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { readSlowFiles } from "./tiers.ts";

export class SlowFirstSequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const slow = readSlowFiles();
    const rank = ({ moduleId }: TestSpecification): number => {
      const index = slow.indexOf(path.relative(this.ctx.config.root, moduleId));
      return index === -1 ? slow.length : index;
    };
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b));
  }
}

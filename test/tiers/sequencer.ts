// Starts the slowest files first, so that a run does not end with one worker on a slow file while
// the other workers are idle. Vitest does this only if it has cached an earlier run, which is not
// the case in CI.

import path from "node:path";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { listAlwaysQuickFiles, readSlowFiles } from "./tiers.ts";

export class SlowFirstSequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const slow = [...readSlowFiles(), ...listAlwaysQuickFiles()];
    const getRank = ({ moduleId }: TestSpecification): number => {
      const index = slow.indexOf(path.relative(this.ctx.config.root, moduleId));
      return index === -1 ? slow.length : index;
    };
    return (await super.sort(files)).toSorted((a, b) => getRank(a) - getRank(b));
  }
}

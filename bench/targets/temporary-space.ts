// Names and removes the space of a run on a running cluster or database.

import { wallClockMs } from "../../engines/storage/machine.ts";
import type { RunTargetOptions } from "./run-target.ts";

let lastSpace = 0;

/** Returns a unique name, so that concurrent runs do not collide, even from different machines. */
export function createSpaceName(): string {
  return `run-${wallClockMs().toString(36)}-${process.pid}-${++lastSpace}`;
}

/** A failure is only a warning: the store may have crashed, which does not invalidate the rows. */
export async function removeTemporarySpace(
  space: string,
  clear: () => Promise<unknown>,
  warn: RunTargetOptions["warn"],
): Promise<void> {
  try {
    await clear();
  } catch (error) {
    const problem = `the records of ringbench:${space} are still in the store`;
    const advice = `run \`ringbench stores clear --space ${space} --store ADDRESS\` to remove them`;
    warn(`${problem}: ${advice} (${(error as Error).message})`);
  }
}

// Removes the space of a run from a running cluster or database, which ringbench did not start.

import type { RunTargetOptions } from "./run-target.ts";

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

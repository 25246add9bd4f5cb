// Lets a dry run print its plan where a real run would be refused, and say so. The plan may be for
// another machine or another folder, so the refusal is only a warning.

import { UsageError, type WarningSink } from "../system/usage.ts";

/** Rejects as `check` does, except that a dry run turns a UsageError into a warning. */
export async function checkRealRun(
  { isDryRun, warn }: WarningSink & { readonly isDryRun: boolean },
  check: () => void | Promise<void>,
): Promise<void> {
  try {
    await check();
  } catch (error) {
    if (!isDryRun || !(error instanceof UsageError)) throw error;
    warn(`a real run would be refused: ${error.message}`);
  }
}

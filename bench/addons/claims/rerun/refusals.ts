// A result may come from a stranger, so it never decides what is executed or connected to.

import { redactPasswords } from "../../../../reports/redaction/commands.ts";
import { UsageError } from "../../../system/usage.ts";

/**
 * Throws UsageError if `code` is not empty, because it is not obvious that rerunning a result can
 * execute code. Call this before loading any of that code.
 */
export function refuseCode(code: readonly string[]): void {
  if (code.length === 0) return;
  throw new UsageError(
    `rerunning this result would execute ${code.join(", ")}; use --allow-code if you trust it`,
  );
}

/**
 * Throws UsageError if `addresses` is not empty. The user who reruns a result must choose which
 * databases it connects to.
 *
 * @param isCluster whether the addresses are those of nodes, which `--store` cannot replace
 */
export function refuseAddresses(
  file: string,
  addresses: readonly string[],
  isCluster = false,
): void {
  if (addresses.length === 0) return;
  const problem = `${file} measured ${redactPasswords(addresses.join(", "))}`;
  const advice = isCluster
    ? "run the command in its report, with the addresses of your cluster"
    : "use --store with the address of your database, or rerun the original command";
  throw new UsageError(
    `${problem}, but ringbench does not connect to addresses stored in a result; ${advice}`,
  );
}

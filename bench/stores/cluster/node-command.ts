// Builds the command line that starts one of several nodes on this machine.

import os from "node:os";
import { fileURLToPath } from "node:url";

const ENTRY = fileURLToPath(new URL("../../cli/node-main.ts", import.meta.url));
const METERED_ENTRY = fileURLToPath(new URL("../../cli/metered-node-main.ts", import.meta.url));
/** The default of Node's `--v8-pool-size` (doc/api/cli.md, src/node_options.h). */
const HELPER_THREADS_MAX = 4;

/**
 * V8 compiles and collects garbage on helper threads. Their number is limited to the node's share
 * of the cores: extra helpers would take CPU time from the main thread, which would also wait for
 * helpers that are not scheduled.
 */
export function buildNodeCommand(
  settingsFile: string,
  nodes: number,
  cores = os.availableParallelism(),
): string[] {
  const helpers = Math.max(1, Math.min(HELPER_THREADS_MAX, Math.floor(cores / nodes)));
  const program = [process.execPath, `--v8-pool-size=${helpers}`, ENTRY];
  return [...program, "node", "--config", settingsFile, "--json"];
}

/** Changes the command of a node so that it starts another program, after any flags of Node. */
export function replaceNodeEntry(command: readonly string[], entry: readonly string[]): string[] {
  return command.flatMap((word) => (word === ENTRY ? entry : word));
}

/** Changes the command of a node so that its parent can meter and slow it over an IPC channel. */
export function toMeteredCommand(command: readonly string[]): string[] {
  return replaceNodeEntry(command, [METERED_ENTRY]);
}

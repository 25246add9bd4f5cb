// The command that starts one of the nodes that share this machine.

import os from "node:os";
import { fileURLToPath } from "node:url";

const ENTRY = fileURLToPath(
  new URL(
    import.meta.url.endsWith(".ts") ? "../cli/node-main.ts" : "../cli/node-main.js",
    import.meta.url,
  ),
);
/** The default of Node's `--v8-pool-size` (doc/api/cli.md, src/node_options.h). */
const HELPER_THREADS_MAX = 4;

/**
 * V8 compiles and collects garbage on helper threads. With more of them than the node has cores,
 * they take the time of the thread that answers, and that waits for one that is not running.
 */
export function nodeCommand(
  settingsFile: string,
  nodes: number,
  cores = os.availableParallelism(),
): string[] {
  const helpers = Math.max(1, Math.min(HELPER_THREADS_MAX, Math.floor(cores / nodes)));
  const program = [process.execPath, `--v8-pool-size=${helpers}`, ENTRY];
  return [...program, "node", "--config", settingsFile, "--json"];
}

// The library runs inside users' programs, so only the CLI may print, exit, handle signals, or
// change the environment of its process.

import type { SourceFileInfo } from "./file-info.ts";
import { type Ban, checkBans, type Exemption } from "./name-rules.ts";
import type { Problem } from "./problem.ts";

const LIBRARY = /^(?:bench|reports|workloads)\//;
const PROGRAMS = /^bench\/(?:cli|micro)\//;

const PROCESS_MEMBERS = ["stdout", "stderr", "exit", "exitCode", "abort", "chdir"].map((name) => {
  return `process.${name}`;
});

/** Code that is exempt because it runs only in child processes that ringbench starts. */
export const HOST_EXEMPTIONS: readonly Exemption[] = [
  {
    path: "bench/system/worker/serve.ts",
    reason: "a worker exits when its parent process is gone",
  },
  {
    path: "bench/methods/gate/checkout/known-engine.ts",
    reason: "returns its result as an exit code",
  },
  { path: "bench/addons/explain/profiled-node-main.ts", reason: "is the program of a node" },
  { path: "bench/fault-suite/engine-process.ts", reason: "exits without closing its engine" },
];

export function checkHost(
  files: readonly SourceFileInfo[],
  exemptions: readonly Exemption[],
): Problem[] {
  const library = files.filter(({ path }) => LIBRARY.test(path) && !PROGRAMS.test(path));
  const ban: Ban = {
    what: "the host process",
    names: ["console", ...PROCESS_MEMBERS, "process.on(signal)", "process.env ="],
    modules: ["console"],
    members: [...PROCESS_MEMBERS, "process.env", "module.register", "module.registerHooks"],
    instead:
      "emit an event, throw, or take an AbortSignal; only bench/cli/ may control the process",
    exemptions,
  };
  return checkBans(library, [ban]);
}

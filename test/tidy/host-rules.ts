// Benchmarks run inside the programs of users, so only the command line may use its process as its
// own: print, exit, handle signals, or change the environment.

import type { FileFacts } from "./facts.ts";
import { checkBans, type Home } from "./name-rules.ts";
import type { Problem } from "./problem.ts";

const LIBRARY = /^(?:bench|reports|workloads)\//;
const PROGRAMS = /^bench\/(?:cli|micro)\//;

const MEMBERS = ["stdout", "stderr", "exit", "exitCode", "abort", "chdir"].map((name) => {
  return `process.${name}`;
});

/** Code that runs only in a child process of ours. */
export const HOST_HOMES: readonly Home[] = [
  { path: "bench/run/worker/serve.ts", reason: "a worker exits when its runner is gone" },
  { path: "bench/methods/gate/known-engine.ts", reason: "answers with its exit code" },
  { path: "bench/fault-suite/engine-process.ts", reason: "exits without closing its engine" },
];

export function checkHost(facts: readonly FileFacts[], homes: readonly Home[]): Problem[] {
  const library = facts.filter(({ path }) => LIBRARY.test(path) && !PROGRAMS.test(path));
  const ban = {
    what: "a use of the caller's process",
    names: ["console", ...MEMBERS, "process.on(signal)", "process.env ="],
    modules: ["console"],
    members: [...MEMBERS, "process.env", "module.register", "module.registerHooks"],
    instead: "emit an event, throw, or take an AbortSignal; only bench/cli/ owns its process",
    homes,
  };
  return checkBans(library, [ban]);
}

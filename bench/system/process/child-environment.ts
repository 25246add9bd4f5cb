// The environment for the processes that a benchmark starts: engines, nodes, servers and competing
// benchmark tools. It is the same whether they are started from the CLI or through the library, so
// that the results are comparable.

import { getCopyVariables } from "../input/piped-traces.ts";

const HUGE_PAGES = "glibc.malloc.hugetlb";
const INPUT_TYPE = /(?<=^|\s)--input[-_]type(?:=|\s+)\S+/g;

/** Returns a copy of the environment, adjusted for child processes. */
export function createChildEnvironment(
  parentEnv: NodeJS.ProcessEnv = process.env,
): NodeJS.ProcessEnv {
  // Under `node --watch`, this variable makes a child send Node's internal messages over our IPC
  // channel.
  const { WATCH_REPORT_DEPENDENCIES: _, ...env } = parentEnv;
  // Without huge pages, lookups in a large store spend more time on TLB misses than on the data.
  // glibc reads the setting when a process starts. A value set by the user is kept.
  const { GLIBC_TUNABLES: tunables = "" } = env;
  if (!tunables.includes(HUGE_PAGES)) {
    env.GLIBC_TUNABLES = tunables === "" ? `${HUGE_PAGES}=1` : `${tunables}:${HUGE_PAGES}=1`;
  }
  // Users pass flags to workers through NODE_OPTIONS, but Node refuses to run a file if
  // --input-type is set.
  if (env.NODE_OPTIONS) env.NODE_OPTIONS = env.NODE_OPTIONS.replaceAll(INPUT_TYPE, "");
  // Coverage collection slows the measured code. Node propagates the variable unless it is set to
  // an empty string.
  if (env.NODE_V8_COVERAGE) env.NODE_V8_COVERAGE = "";
  return { ...env, ...getCopyVariables() };
}

// The environment of the processes that a benchmark starts: engines, nodes, servers and rivals. It
// is the same whether a command or a user's program starts them, so that both measure alike.

const HUGE_PAGES = "glibc.malloc.hugetlb";
const INPUT_TYPE = /(?<=^|\s)--input[-_]type(?:=|\s+)\S+/g;

/** Returns a changed copy of the environment. */
export function childEnvironment(given: NodeJS.ProcessEnv = process.env): NodeJS.ProcessEnv {
  // Under `node --watch`, this variable makes a child send messages of Node over our IPC channel.
  const { WATCH_REPORT_DEPENDENCIES: _, ...env } = given;
  // Without huge pages, lookups in a large store spend more time on TLB misses than on the data.
  // glibc reads the setting when a process starts. The user's own choice stays.
  const { GLIBC_TUNABLES: tunables = "" } = env;
  if (!tunables.includes(HUGE_PAGES)) {
    env.GLIBC_TUNABLES = tunables === "" ? `${HUGE_PAGES}=1` : `${tunables}:${HUGE_PAGES}=1`;
  }
  // NODE_OPTIONS is how users pass flags to workers, but with this flag Node refuses to run a file.
  if (env.NODE_OPTIONS) env.NODE_OPTIONS = env.NODE_OPTIONS.replaceAll(INPUT_TYPE, "");
  // Coverage slows the measured code. Node passes the variable on unless it is set to be empty.
  if (env.NODE_V8_COVERAGE) env.NODE_V8_COVERAGE = "";
  return env;
}

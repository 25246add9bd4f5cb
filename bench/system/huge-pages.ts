// Asks for huge pages, without which a lookup in a large store waits more for the processor's table
// of pages than for the data. glibc reads the setting when a process starts, so this one can only
// pass it on: to engines, nodes and rivals alike.

const SETTING = "glibc.malloc.hugetlb";

/** Applies to all processes that get this environment, unless the user has chosen otherwise. */
export function offerHugePages(environment: NodeJS.ProcessEnv = process.env): void {
  const { GLIBC_TUNABLES: given = "" } = environment;
  if (given.includes(SETTING)) return;
  environment.GLIBC_TUNABLES = given === "" ? `${SETTING}=1` : `${given}:${SETTING}=1`;
}

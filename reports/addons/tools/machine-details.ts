// The properties of a machine that another tool does not always print, and that the baselines and
// histories of earlier releases lack. An absent one matches any value.

type Machine = Readonly<Record<string, string>>;

/** Baselines and histories store these keys. */
export const MachineDetail = {
  caches: "CPU caches",
  libraryBuild: "library build",
  vm: "VM",
} as const;

export function isMachineDetail(key: string): boolean {
  return (Object.values(MachineDetail) as string[]).includes(key);
}

/** Returns `machine` with the details that only `other` has. */
export function adoptDetails(machine: Machine, other: Machine): Machine {
  const missing = Object.entries(other).filter(
    ([key]) => isMachineDetail(key) && !(key in machine),
  );
  return { ...machine, ...Object.fromEntries(missing) };
}

/**
 * Joins the values of a detail in one output, whose programs may differ in it. The result does not
 * depend on their order.
 */
export function joinDetails(values: readonly (string | undefined)[]): string | undefined {
  const parts = values.flatMap((value) => value?.split(" + ") ?? []);
  return [...new Set(parts)].sort().join(" + ") || undefined;
}

/** Lists the details that only one side has, and that could therefore not be compared. */
export function listUncomparedDetails(a: Machine, b: Machine): string[] {
  return Object.values(MachineDetail).filter((key) => key in a !== key in b);
}

// Reads what cargo prints to standard error before the harnesses of `cargo bench` run.

/** Cargo ends a build with a line such as ``Finished `bench` profile [optimized] target(s)``. */
const FINISHED = /^ +Finished \S+ (?:profile )?\[(optimized|unoptimized)\b/;

/** Returns the labels with the optimisation of the build, if the line states it. */
export function addCargoLabels(
  labels: ReadonlyMap<string, string>,
  line: string,
): ReadonlyMap<string, string> {
  const profile = FINISHED.exec(line)?.[1];
  return profile === undefined ? labels : new Map(labels).set("cargo profile", profile);
}

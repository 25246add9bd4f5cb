// Finds conflicts among the settings of a warm-up.

interface WarmupSettings {
  readonly warmup?: unknown;
  readonly warmupTime?: unknown;
  readonly time?: unknown;
  readonly cold?: readonly boolean[];
}

/** Returns the setting to blame and the reason, or undefined if the settings agree. */
export function findWarmupConflict({ warmup, warmupTime, time, cold }: WarmupSettings) {
  const isCold = cold?.every(Boolean) === true;
  if (warmup !== undefined && isCold) {
    const message = "a cold store is measured without warm-up; remove either warmup or cold";
    return { path: ["warmup"], message };
  }
  if (warmupTime === undefined) return undefined;
  const blame = (message: string) => ({ path: ["warmupTime"], message });
  if (isCold)
    return blame("a cold store is measured without warm-up; remove the warm-up time or cold");
  if (warmup !== undefined)
    return blame("the warm-up has either a time or a number of operations; remove one of them");
  if (time === undefined)
    return blame(
      "a timed warm-up requires a time for the measured phase too; add one, such as 15s",
    );
  return undefined;
}

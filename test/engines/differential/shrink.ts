// Shrinks a failing list by delta debugging (Zeller and Hildebrandt, "Simplifying and Isolating
// Failure-Inducing Input", 2002), without the step that tests each chunk on its own.
//
// Steps:
//  1. Drop all items after the failure.
//  2. Try to remove chunks of half the list, one at a time, then of a quarter, and so on down to
//     single items. If the list still fails without a chunk, the chunk stays removed.
//  3. Repeat with single items until none can be removed or `runsMax` is reached.

/** `fails` returns the index of the failure in the items, or undefined when there is none. */
export async function shrink<T>(
  items: readonly T[],
  fails: (items: readonly T[]) => Promise<number | undefined>,
  runsMax: number,
): Promise<readonly T[]> {
  let kept = items;
  let runs = 0;
  /** Returns whether the candidate fails too. If so, keeps it, truncated after its failure. */
  const accept = async (candidate: readonly T[]): Promise<boolean> => {
    runs++;
    const index = await fails(candidate);
    if (index === undefined) return false;
    kept = candidate.slice(0, index + 1);
    return true;
  };
  /** Runs step 2 for one chunk length, and returns whether any chunk was removed. */
  const removeChunks = async (chunk: number): Promise<boolean> => {
    let progress = false;
    for (let end = kept.length; end > 0 && runs < runsMax;) {
      const start = Math.max(0, end - chunk);
      const candidate = [...kept.slice(0, start), ...kept.slice(end)];
      if (candidate.length > 0 && (await accept(candidate))) progress = true;
      end = Math.min(start, kept.length);
    }
    return progress;
  };
  await accept(items);
  for (let chunk = Math.ceil(kept.length / 2); chunk > 1; chunk = Math.floor(chunk / 2)) {
    await removeChunks(chunk);
  }
  while (await removeChunks(1));
  return kept;
}

// Selects the positions (such as crash points or byte offsets) that a test tries: an evenly spaced
// sample in a normal run, and every position in the nightly run.

const SAMPLE_SIZE = 20;

/** Returns evenly spaced positions from `first` to `last`, inclusive, offset by `shift`. */
export function samplePositions(first: number, last: number, shift: number): number[] {
  const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
  const step = isNightly ? 1 : Math.max(1, Math.ceil((last - first + 1) / SAMPLE_SIZE));
  const chosen: number[] = [];
  for (let at = first + (shift % step); at <= last; at += step) chosen.push(at);
  return chosen;
}

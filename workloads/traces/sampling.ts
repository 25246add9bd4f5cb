// Selects evenly spaced parts of a trace that is too long to be replayed as a whole.
//
// The trace is divided into equal strata, and a pass takes one run of consecutive operations from
// each, in order. Every operation is equally likely to be selected, so the time of a pass is an
// unbiased sample of the whole trace's. Each pass begins its runs at other positions.

import { Random } from "../random.ts";

/** More strata would follow the phases of a trace better, but shorter runs would lose locality. */
export const STRATA_MAX = 256;

/** The multiples of this number, modulo 1, stay well apart from each other (a Weyl sequence). */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;

/**
 * Returns a function from the index of an operation in the replay to its position in the trace.
 *
 * @param passOperations below `length`; at most `STRATA_MAX`, or a multiple of it
 */
export function createSampler(length: number, passOperations: number, seed: number) {
  const strata = Math.min(STRATA_MAX, passOperations);
  const runLength = passOperations / strata;
  const phase = new Random(seed).split("sample").nextDouble();
  let runStart = 0;
  let runEnd = 0;
  let from = 0;
  let size = 1;
  let offset = 0;
  return (index: number): number => {
    if (index >= runEnd || index < runStart) {
      const run = Math.floor(index / runLength);
      const stratum = run % strata;
      runStart = run * runLength;
      runEnd = runStart + runLength;
      from = Math.floor((stratum * length) / strata);
      size = Math.floor(((stratum + 1) * length) / strata) - from;
      const turns = phase + Math.floor(run / strata) * GOLDEN_RATIO + stratum * Math.SQRT2;
      offset = Math.floor(size * (turns % 1));
    }
    return from + ((offset + index - runStart) % size);
  };
}

// Feeds mutated and random bytes to a decoder. Each input is determined by its seed, and the number
// of inputs is fixed, so a failure can be reproduced from the seed in its message.
//
// A decoder must accept an input or reject it with one of its own error codes. The test fails on
// any other error, on a hang, and on an allocation far larger than the input. Inputs lie in the
// middle of a larger buffer, so that an out-of-bounds read sees garbage.

import { getHeapStatistics } from "node:v8";
import { createContext, runInContext } from "node:vm";
import { Random } from "../../workloads/random.ts";

/** The number of inputs per fuzzer. All fuzzers together try over 10,000,000 in the nightly run. */
export const FUZZ_INPUTS = process.env.RINGBENCH_NIGHTLY === "1" ? 400_000 : 2000;
/** If set, only the input with this seed is tried. */
const ONLY_SEED = process.env.RINGBENCH_FUZZ_SEED;

const EDITS_MAX = 4;
const RUN_BYTES_MAX = 16;
const RANDOM_BYTES_MAX = 200;
const NOISE_BYTES = 32;
const GROWTH_BYTES_MAX = 64 * 1024 * 1024;

/** The number of inputs that share one timeout. They normally take a few milliseconds in total. */
const BATCH_INPUTS = 1000;
/** Only a decoder that hangs reaches this timeout. */
const BATCH_TIMEOUT_MS = 120_000;

/** Extreme lengths and counts, encoded as fixed-width integers, as varints and as text. */
const EXTREMES = [
  ...["00000000", "ffffffff", "ffffff7f", "00000080", "7fffffff", "ffffffffffffffff"],
  ...["ffffffff0f", "ffffffffffffff0f", "ffffffffffffffff7f", "80808080808080808000"],
]
  .map((digits) => Buffer.from(digits, "hex"))
  .concat(
    ["-1", "1e999", "9007199254740993", "null", "\n", "\ufeff"].map((text) => Buffer.from(text)),
  );

export interface FuzzTarget {
  /** Valid inputs, which the fuzzer mutates. */
  readonly samples: readonly Uint8Array[];
  /** The error codes with which the decoder may reject an input. */
  readonly rejectionCodes: readonly string[];
  /**
   * Decodes `input`, which is a mutation of `sample`, and throws if the result is wrong. Returns
   * whether the decoder accepted the input.
   */
  readonly accepts: (input: Uint8Array, sample: Uint8Array) => boolean;
}

/** Throws, naming the seed, at the first input that is neither accepted nor properly rejected. */
export function fuzz(target: FuzzTarget): void {
  for (const sample of target.samples) {
    if (!attempt(target, sample, sample, "an unmodified sample"))
      throw new Error("the decoder rejected an unmodified sample");
  }
  if (ONLY_SEED !== undefined) {
    attemptSeed(target, Number(ONLY_SEED));
    return;
  }
  let seed = 0;
  let rejected = 0;
  const runBatch = () => {
    for (const end = Math.min(FUZZ_INPUTS, seed + BATCH_INPUTS); seed < end; seed++) {
      if (!attemptSeed(target, seed)) rejected++;
    }
  };
  while (seed < FUZZ_INPUTS) {
    try {
      runWithin(BATCH_TIMEOUT_MS, runBatch);
    } catch (error) {
      if ((error as { code?: string }).code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error;
      throw new Error(`${formatSeedVariable(seed)}: the decoder hangs`, { cause: error });
    }
  }
  if (rejected === 0)
    throw new Error("no input was rejected, so the mutations do not reach the decoder");
}

/** Runs `run` under a vm timeout, which can interrupt an endless loop whereas a timer cannot. */
function runWithin(timeoutMs: number, run: () => void): void {
  runInContext("run()", createContext({ run }), { timeout: timeoutMs });
}

function attemptSeed(target: FuzzTarget, seed: number): boolean {
  const random = new Random(seed);
  const sample = target.samples[random.nextBelow(target.samples.length)]!;
  const input = random.nextBelow(16) === 0 ? drawRandomBytes(random, RANDOM_BYTES_MAX) : sample;
  return attempt(target, mutate(input, random), sample, formatSeedVariable(seed));
}

function formatSeedVariable(seed: number): string {
  return `RINGBENCH_FUZZ_SEED=${seed}`;
}

function attempt(
  { accepts, rejectionCodes }: FuzzTarget,
  bytes: Uint8Array,
  sample: Uint8Array,
  name: string,
): boolean {
  const input = surroundWithNoise(bytes);
  const before = getHeapStatistics().external_memory;
  let isAccepted = false;
  let failure: unknown;
  try {
    isAccepted = accepts(input, sample);
  } catch (error) {
    if (!rejectionCodes.includes((error as { code?: string }).code ?? "")) failure = error;
  }
  // This applies to rejected inputs too: the decoder may allocate before it detects the damage.
  const growth = getHeapStatistics().external_memory - before;
  if (growth > GROWTH_BYTES_MAX) failure ??= new Error(`the decoder allocated ${growth} bytes`);
  if (failure === undefined) return isAccepted;
  const hex = Buffer.from(bytes).toString("hex");
  throw new Error(`${name}: ${failure}\nInput: ${hex}`, { cause: failure });
}

function surroundWithNoise(bytes: Uint8Array): Uint8Array {
  const buffer = new Uint8Array(bytes.length + 2 * NOISE_BYTES).fill(0x5a);
  buffer.set(bytes, NOISE_BYTES);
  return buffer.subarray(NOISE_BYTES, NOISE_BYTES + bytes.length);
}

function drawRandomBytes(random: Random, lengthMax: number): Uint8Array {
  return Uint8Array.from({ length: random.nextBelow(lengthMax + 1) }, () => random.nextBelow(256));
}

function mutate(original: Uint8Array, random: Random): Uint8Array {
  let bytes = original;
  for (let edits = 1 + random.nextBelow(EDITS_MAX); edits > 0; edits--) bytes = edit(bytes, random);
  return bytes;
}

function edit(bytes: Uint8Array, random: Random): Uint8Array {
  const at = random.nextBelow(bytes.length + 1);
  const length = 1 + random.nextBelow(RUN_BYTES_MAX);
  const from = random.nextBelow(bytes.length + 1);
  const run = bytes.subarray(from, from + length);
  switch (random.nextBelow(9)) {
    case 0:
      return splice(bytes, at, 1, Uint8Array.of(random.nextBelow(256)));
    case 1:
      return splice(bytes, at, 1, Uint8Array.of((bytes[at] ?? 0) ^ (1 << random.nextBelow(8))));
    case 2:
      return splice(bytes, at, length, new Uint8Array(0));
    case 3:
      return splice(bytes, at, 0, drawRandomBytes(random, length));
    case 4:
      return splice(bytes, at, 0, run);
    case 5: {
      const other = bytes.slice(at, at + run.length);
      return splice(splice(bytes, at, other.length, run), from, other.length, other);
    }
    case 6:
      return bytes.subarray(0, at);
    default: {
      const extreme = EXTREMES[random.nextBelow(EXTREMES.length)]!;
      return splice(bytes, at, random.nextBelow(2) * extreme.length, extreme);
    }
  }
}

/** Replaces `removed` bytes at offset `at` with `added`. */
function splice(bytes: Uint8Array, at: number, removed: number, added: Uint8Array): Uint8Array {
  const rest = bytes.subarray(at + removed);
  const result = new Uint8Array(at + added.length + rest.length);
  result.set(bytes.subarray(0, at));
  result.set(added, at);
  result.set(rest, at + added.length);
  return result;
}

// Generates a random operation list from a seed. The weights follow Pebble's metamorphic test: most
// operations are reads, writes and cursor steps. Operations that reorganise the store are rare, but
// many lists are run.

import { CaseRandom } from "../../../engines/conformance/bytes.ts";
import { type KeyLimits, KeyPool } from "./key-pool.ts";
import type { Operation, Range, Write } from "./operation.ts";

/** The number of slots for open cursors, and for open snapshots. */
const SLOTS = 3;
const POOL_SIZES = [6, 40, 40, 300, 300, 2000];
/** The weight of each kind of operation, roughly in thousandths. */
const WEIGHTS: readonly (readonly [number, (generator: OperationGenerator) => Operation])[] = [
  [410, (generator) => generator.write()],
  [180, (generator) => generator.get()],
  [110, (generator) => generator.scan()],
  [50, (generator) => generator.openCursor()],
  [140, (generator) => generator.take()],
  [25, (generator) => ({ kind: "closeCursor", slot: generator.drawSlot() })],
  [25, (generator) => ({ kind: "openSnapshot", slot: generator.drawSlot() })],
  [25, (generator) => ({ kind: "closeSnapshot", slot: generator.drawSlot() })],
  [6, () => ({ kind: "flush" })],
  [3, (generator) => ({ kind: "compact", during: generator.drawConcurrentWrites() })],
  [1, (generator) => ({ kind: "checkpoint", during: generator.drawConcurrentWrites() })],
  [3, () => ({ kind: "verify" })],
  [4, (generator) => generator.reopen()],
];
const WEIGHT_SUM = WEIGHTS.reduce((sum, [weight]) => sum + weight, 0);

export function generateOperations(seed: number, limits: KeyLimits, count: number): Operation[] {
  const generator = new OperationGenerator(seed, limits);
  return Array.from({ length: count }, () => generator.next());
}

class OperationGenerator {
  readonly #random: CaseRandom;
  readonly #pool: KeyPool;
  /** One in this many values is long. */
  readonly #longValueOneIn: number;
  /** The percentage of writes that are deletes. */
  readonly #deletePercent: number;
  /** The bytes from which values are sliced: the first half is repetitive, the second random. */
  readonly #valueSource: Uint8Array;
  #valueCount = 0;

  constructor(seed: number, limits: KeyLimits) {
    this.#random = new CaseRandom(seed);
    this.#pool = new KeyPool(this.#random, limits, this.#random.pick(POOL_SIZES));
    this.#longValueOneIn = this.#random.pick([1, 4, 20, 100]);
    this.#deletePercent = this.#random.pick([10, 25, 45]);
    this.#valueSource = createValueSource(this.#random);
  }

  next(): Operation {
    let roll = this.#random.below(WEIGHT_SUM);
    for (const [weight, draw] of WEIGHTS) {
      if (roll < weight) return draw(this);
      roll -= weight;
    }
    throw new Error("the random draw exceeds the sum of the weights");
  }

  drawSlot(): number {
    return this.#random.below(SLOTS);
  }

  write(): Operation {
    const how = this.#random.pick(["single", "single", "single", "tick", "batch"] as const);
    const count = how === "single" ? 1 : this.#random.below(8);
    return { kind: "write", how, writes: this.#drawWrites(count) };
  }

  get(): Operation {
    const how = this.#random.below(4) === 0 ? "getMany" : "get";
    const count = how === "get" ? 1 : this.#random.below(10);
    const keys = Array.from({ length: count }, () => this.#pool.pickNearby());
    return { kind: "get", how, keys, snapshot: this.#drawSnapshotSlot() };
  }

  scan(): Operation {
    return { kind: "scan", range: this.#drawRange(), snapshot: this.#drawSnapshotSlot() };
  }

  openCursor(): Operation {
    return {
      kind: "openCursor",
      slot: this.drawSlot(),
      range: this.#drawRange(),
      snapshot: this.#drawSnapshotSlot(),
    };
  }

  take(): Operation {
    return { kind: "take", slot: this.drawSlot(), records: 1 + this.#random.below(20) };
  }

  drawConcurrentWrites(): Write[] {
    return this.#random.below(2) === 0 ? [] : this.#drawWrites(this.#random.below(20));
  }

  reopen(): Operation {
    const how = this.#random.pick(["close", "closeEngineOnly", "kill", "kill"] as const);
    return { kind: "reopen", how, variant: this.#random.below(64) };
  }

  #drawSnapshotSlot(): number | undefined {
    return this.#random.below(4) === 0 ? this.drawSlot() : undefined;
  }

  #drawRange(): Range {
    const random = this.#random;
    const bounds: Partial<Record<"gt" | "gte" | "lt" | "lte", Uint8Array>> = {};
    if (random.below(2) === 0)
      bounds[random.pick(["gt", "gte"] as const)] = this.#pool.pickNearby();
    if (random.below(2) === 0)
      bounds[random.pick(["lt", "lte"] as const)] = this.#pool.pickNearby();
    if (random.below(20) === 0)
      bounds[random.pick(["gt", "lte"] as const)] = this.#pool.pickNearby();
    return {
      ...bounds,
      reverse: random.below(2) === 0,
      limit: random.below(3) === 0 ? -1 : random.below(30),
      keysOnly: random.below(4) === 0,
    };
  }

  #drawWrites(count: number): Write[] {
    return Array.from({ length: count }, () => {
      const isDelete = this.#random.below(100) < this.#deletePercent;
      const key =
        isDelete && this.#random.below(4) === 0 ? this.#pool.pickNearby() : this.#pool.pick();
      return { key, value: isDelete ? undefined : this.#drawValue() };
    });
  }

  /** Returns a value of 0 to 100 kB, usually short, that begins with a unique number. */
  #drawValue(): Uint8Array {
    const random = this.#random;
    const isLong = random.below(this.#longValueOneIn) === 0;
    const longest = random.below(50) === 0 ? 100_000 : random.pick([1000, 2000, 4000, 8000]);
    const lengthMax = isLong ? longest : random.pick([0, 12, 120, 600]);
    const length = lengthMax === 0 ? 0 : random.below(lengthMax + 1);
    const start = random.below(this.#valueSource.length - length);
    const value = this.#valueSource.slice(start, start + length);
    this.#valueCount++;
    for (let i = 0; i < Math.min(4, length); i++) value[i] = this.#valueCount >>> (8 * i);
    return value;
  }
}

function createValueSource(random: CaseRandom): Uint8Array {
  const bytes = new Uint8Array(256 * 1024);
  for (let i = 0; i < bytes.length / 2; i++) bytes[i] = 0x61 + ((i >> 4) % 23);
  bytes.set(random.bytes(bytes.length / 2), bytes.length / 2);
  return bytes;
}

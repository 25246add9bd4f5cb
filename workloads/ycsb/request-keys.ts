// Chooses the keys of operations by the request distributions of YCSB's core workload.
//
// - uniform, hotspot, sequential: over insertStart .. insertStart + insertCount - 1.
// - zipfian: scrambled over insertStart .. insertStart + insertCount + twice the expected inserts,
//   both inclusive. The range has one key more than exists, plus headroom for inserts, so that
//   popular keys stay the same while records are added. A draw of an unacknowledged key is
//   repeated.
// - latest: a zipfian distance back from the last acknowledged key.
// - exponential: an exponential distance back from that key; a negative result is drawn again.
//
// With trueZipf, zipfian ranks follow the true Zipf law over existing and expected keys, scattered
// by a permutation instead of a hash, so that no two ranks share a key.

import { WorkloadError } from "../errors.ts";
import {
  Exponential,
  Hotspot,
  type IntegerGenerator,
  Latest,
  Sequential,
  Uniform,
} from "../generators/generators.ts";
import { Permutation } from "../generators/scatter.ts";
import { Scrambled, TrueZipf, Zipfian, ZipfianShape } from "../generators/zipfian.ts";
import type { Random } from "../random.ts";
import type { Lane } from "../workload.ts";
import type { CoreSettings } from "./core-settings.ts";

/** The headroom that YCSB reserves for inserts, as a multiple of their expected number. */
const INSERT_HEADROOM_FACTOR = 2;

/**
 * Creates the key generators of a workload and holds the state that its clients share: the position
 * of the sequential generator, and the zipfian parameters of `latest`, which grow with the inserts.
 */
export class RequestKeys {
  private readonly settings: CoreSettings;
  private readonly counter: AcknowledgedCounter;
  private readonly sequential: Sequential;
  private readonly latestShape: ZipfianShape | undefined;

  constructor(settings: CoreSettings, counter: AcknowledgedCounter, lane?: Lane) {
    this.settings = settings;
    this.counter = counter;
    const min = settings.insertStart;
    this.sequential = new Sequential(min, min + settings.insertCount - 1, lane);
    if (settings.requestDistribution === "latest" && !settings.trueZipf) {
      this.latestShape = new ZipfianShape(counter.lastValue, settings.theta);
    }
  }

  /** Creates the key number generator of one client. It only returns acknowledged keys. */
  createGenerator(random: Random): IntegerGenerator {
    const settings = this.settings;
    const min = settings.insertStart;
    const items = settings.insertCount;
    switch (settings.requestDistribution) {
      case "uniform":
        return new Uniform(random, min, min + items - 1);
      case "sequential":
        return this.sequential;
      case "hotspot":
        return new Hotspot(random, {
          min,
          items,
          dataFraction: settings.hotspotDataFraction,
          operationFraction: settings.hotspotOperationFraction,
        });
      case "exponential": {
        const range = settings.recordCount * settings.exponentialFraction;
        const distances = new Exponential(random, settings.exponentialPercentile, range);
        return new BackFromLast(this.counter, distances);
      }
      case "latest":
        return new Latest(this.counter, this.createLatestRanks(random));
      case "zipfian":
        return new AcknowledgedKeys(this.counter, this.createZipfian(random));
    }
  }

  private createLatestRanks(random: Random): Zipfian | TrueZipf {
    if (this.latestShape !== undefined) return new Zipfian(random, this.latestShape);
    return new TrueZipf(random, Math.max(1, this.counter.lastValue), this.settings.theta);
  }

  private createZipfian(random: Random): IntegerGenerator {
    const { insertStart, insertCount, operationCount, insertProportion } = this.settings;
    const expected = Math.floor(operationCount * insertProportion * INSERT_HEADROOM_FACTOR);
    if (!this.settings.trueZipf) {
      const items = insertCount + expected + 1;
      return new Scrambled(random, insertStart, items, this.settings.theta);
    }
    const items = insertCount + expected;
    const ranks = new TrueZipf(random, items, this.settings.theta);
    const permutation = new Permutation(items);
    return { next: () => insertStart + permutation.at(ranks.next()) };
  }
}

/** Repeats the draw until the key number is acknowledged. */
class AcknowledgedKeys implements IntegerGenerator {
  private readonly counter: AcknowledgedCounter;
  private readonly keys: IntegerGenerator;

  constructor(counter: AcknowledgedCounter, keys: IntegerGenerator) {
    this.counter = counter;
    this.keys = keys;
  }

  next(): number {
    for (;;) {
      const keyNumber = this.keys.next();
      if (keyNumber <= this.counter.lastValue) return keyNumber;
    }
  }
}

/** Counts back from the last acknowledged key, and draws again if the result is negative. */
class BackFromLast implements IntegerGenerator {
  private readonly counter: AcknowledgedCounter;
  private readonly distances: IntegerGenerator;

  constructor(counter: AcknowledgedCounter, distances: IntegerGenerator) {
    this.counter = counter;
    this.distances = distances;
  }

  next(): number {
    for (;;) {
      const keyNumber = this.counter.lastValue - this.distances.next();
      if (keyNumber >= 0) return keyNumber;
    }
  }
}

/** Largest distance of an acknowledged number from the oldest unacknowledged one. */
const ACKNOWLEDGED_WINDOW = 2 ** 20;

/**
 * Assigns key numbers to inserts, and tracks the highest number up to which all inserts are
 * acknowledged. Invariants:
 *
 *  I1. start - 1 <= lastValue < next key number to assign; lastValue never decreases.
 *  I2. Every number up to lastValue is acknowledged (or below start); lastValue + 1 is not.
 *  I3. Slot (v mod WINDOW) of the window is set exactly when v, with lastValue < v <= lastValue +
 *  WINDOW, is acknowledged.
 */
export class AcknowledgedCounter {
  private readonly window = new Uint8Array(ACKNOWLEDGED_WINDOW);
  private readonly start: number;
  private limit: number;
  private nextValue: number;

  /** @param start first number to assign; all below it count as acknowledged. */
  constructor(start: number) {
    this.start = start;
    this.limit = start - 1;
    this.nextValue = start;
  }

  /** The highest number up to which all inserts are acknowledged. */
  get lastValue(): number {
    return this.limit;
  }

  /** Assigns the next number. */
  next(): number {
    return this.nextValue++;
  }

  /**
   * Marks a number as acknowledged; numbers below `start` are ignored. Throws WORKLOAD_WINDOW_FULL
   * and changes nothing if the oldest unacknowledged number is a full window behind.
   */
  acknowledge(value: number): void {
    if (value < this.start) return;
    if (!(value > this.limit && value < this.nextValue)) {
      throw new RangeError(
        `I3: insert ${value} is not outstanding (${this.limit} to ${this.nextValue})`,
      );
    }
    if (value > this.limit + ACKNOWLEDGED_WINDOW) {
      throw new WorkloadError(
        "WORKLOAD_WINDOW_FULL",
        `insert ${value} was acknowledged while insert ${this.limit + 1} is still ` +
          `outstanding: at most ${ACKNOWLEDGED_WINDOW} inserts can be outstanding`,
      );
    }
    this.window[value % ACKNOWLEDGED_WINDOW] = 1;
    while (this.window[(this.limit + 1) % ACKNOWLEDGED_WINDOW] === 1) {
      this.limit++;
      this.window[this.limit % ACKNOWLEDGED_WINDOW] = 0;
    }
  }
}

// Patterns that do not change during a run. Each exposes a specific weakness of stores.

import { createSettingError, type KindWeights } from "../access.ts";
import { WorkloadError } from "../errors.ts";
import {
  INT_MAX,
  integerProperty,
  numberProperty,
  type PropertyReader,
  textProperty,
} from "../properties.ts";
import type { Random } from "../random.ts";
import { type Lane, type Operation, OperationKind } from "../workload.ts";
import {
  type Chooser,
  type Pattern,
  type PatternKind,
  type PatternSize,
  weighReadsAndUpdates,
} from "./pattern-workload.ts";

/**
 * Write-read: every client reads back its own recent writes, on keys that no other client writes. A
 * read that misses the client's last write of that key is certainly stale, so this workload
 * measures staleness.
 *
 *  1. Client i of n owns the key numbers i, i + n, i + 2 n, ... and writes them cyclically.
 *  2. The next operation is a write with the probability `writeproportion`, else a read.
 *  3. A read targets the key written b writes before the last one, with b drawn from the geometric
 *     distribution P(b) = (1 - q) q^b, q = m / (1 + m), whose mean is m. b is limited by the
 *     client's first write and by one cycle through its keys, and follows the same distribution
 *     within that limit.
 *  4. With several data centres, clients form groups of one client per data centre. A read targets
 *     the keys of a random client in the group, so each data centre's writes are read in all data
 *     centres.
 *
 * Source: the experiment of Bailis, Venkataraman, Franklin, Hellerstein and Stoica,
 * "Probabilistically Bounded Staleness for Practical Partial Quorums", PVLDB 5(8), 2012, section 5,
 * where one key is written repeatedly while it is read. Here there are many keys, so that the time
 * between a write and its read (t in the paper) varies within a run.
 */
export const WRITE_READ: PatternKind = {
  name: "write-read",
  description: "50 % writes, 50 % reads of the client's own recent writes; measures staleness",
  properties: {
    /** The fraction of operations that are writes. */
    writeproportion: numberProperty("0.5", 0, 1),
    /** The mean number of further writes by the client between a write and a read of it. */
    writesback: numberProperty("1", 0, 1e9),
  },
  make: (properties, size) => new WriteRead(properties, size),
};

class WriteRead implements Pattern {
  readonly ordered = false;
  readonly weights: KindWeights;
  private readonly records: number;
  private readonly centres: number;
  /** Number of writes so far, by client. */
  private readonly written: number[] = [];
  private readonly writeProportion: number;
  private readonly writesBack: number;

  constructor(properties: PropertyReader<string>, { records, clients, centres }: PatternSize) {
    if (clients > records) {
      const message =
        `write-read: ${clients} clients require at least ` + `${clients} records, got ${records}`;
      throw new WorkloadError("WORKLOAD_VALUE", message);
    }
    this.records = records;
    this.centres = centres;
    this.writeProportion = properties.number("writeproportion");
    this.weights = weighReadsAndUpdates(this.writeProportion);
    this.writesBack = properties.number("writesback");
  }

  createChooser(random: Random, index: number, count: number): Chooser {
    const { written, centres } = this;
    const logQ = Math.log(this.writesBack / (1 + this.writesBack));
    const countOwnedKeys = (client: number): number => Math.ceil((this.records - client) / count);
    const group = index - (index % centres);
    const groupSize = Math.min(centres, count - group);
    written[index] = 0;
    const repeat = (operation: Operation): boolean => {
      if (operation.kind === OperationKind.update) {
        const ownWriteCount = written[index]!;
        operation.keyNumber = index + (ownWriteCount % countOwnedKeys(index)) * count;
        written[index] = ownWriteCount + 1;
        return true;
      }
      let writer = groupSize === 1 ? index : group + random.nextBelow(groupSize);
      if (!written[writer]) writer = index;
      const owned = countOwnedKeys(writer);
      const last = written[writer]!;
      const back = Math.floor(Math.log(1 - random.nextDouble()) / logQ);
      // A geometric draw modulo n follows the same distribution, truncated to n values.
      const writeIndex = last - 1 - (back % Math.min(last, owned));
      operation.keyNumber = writer + (writeIndex % owned) * count;
      return true;
    };
    const choose = (operation: Operation): void => {
      const isWrite = written[index] === 0 || random.nextDouble() < this.writeProportion;
      operation.kind = isWrite ? OperationKind.update : OperationKind.read;
      repeat(operation);
    };
    return { choose, repeat };
  }
}

/**
 * Queue: messages are inserted at the tail and deleted from the head, and a consumer finds the
 * first messages with a scan that starts before the current head. In a store with tombstones, the
 * scan has to skip the tombstones of the deleted messages.
 *
 *  1. Messages are numbered in the order of their keys. The clients share the head and the tail:
 *     queues of their own would drift apart, and scans would then meet few tombstones. Load
 *     generator i of n handles the numbers i, i + n, ...
 *  2. `peekproportion` of the operations are scans of `peeklength` messages, which begin
 *     `peekbehind` numbers before the first message. Half of the remaining operations insert the
 *     next message, and half delete the first one. If the queue is empty, an insert replaces the
 *     delete.
 *
 * Source: Yeschenko, "Cassandra anti-patterns: Queues and queue-like datasets", DataStax, 2013.
 */
export const QUEUE: PatternKind = {
  name: "queue",
  description: "inserts at the tail, deletes at the head, scans across deleted records",
  properties: {
    /**
     * The fraction of operations that are scans. Set it to 0 for stores that do not support scans.
     */
    peekproportion: numberProperty("0.2", 0, 1),
    peeklength: integerProperty("10", 1, INT_MAX),
    peekbehind: integerProperty("100", 0, INT_MAX),
  },
  make(properties, { records, lane: { index, count }, isReverse }): Pattern {
    const peekProportion = properties.number("peekproportion");
    if (isReverse && peekProportion > 0) {
      const problem = "a reverse scan from the head of queue finds only deleted records";
      const fix = "remove reverse from the scan mode, or use the workload feed";
      throw createSettingError("scanMode", `${problem}; ${fix}`);
    }
    const peekLength = properties.number("peeklength");
    const peekBehind = properties.number("peekbehind");
    const peeks = peekProportion > 0 ? [{ value: OperationKind.scan, weight: peekProportion }] : [];
    const weight = (1 - peekProportion) / 2;
    const writes = [OperationKind.insert, OperationKind.delete].map((value) => ({ value, weight }));
    let first = index;
    let next = index + Math.max(0, Math.ceil((records - index) / count)) * count;
    const repeat = (operation: Operation): boolean => {
      if (operation.kind === OperationKind.insert) {
        operation.keyNumber = next;
        next += count;
        return true;
      }
      if (first === next) return false;
      operation.keyNumber = first;
      first += count;
      return true;
    };
    return {
      weights: [...writes, ...peeks],
      ordered: true,
      ...(peekProportion > 0 && { decidingProperties: { peekbehind: String(peekBehind) } }),
      createChooser: (random) => ({
        choose(operation) {
          if (random.nextDouble() < peekProportion) {
            operation.kind = OperationKind.scan;
            operation.keyNumber = Math.max(0, first - peekBehind);
            operation.scanLength = peekLength;
            return;
          }
          const isInsert = first === next || random.nextDouble() < 0.5;
          operation.kind = isInsert ? OperationKind.insert : OperationKind.delete;
          repeat(operation);
        },
        repeat,
      }),
    };
  },
};

/** Maximum number of points per series. */
const SERIES_STEP = 2 ** 32;

/**
 * Time series: points are appended to many series in turn, and queries read ranges, mostly the
 * latest. A key consists of series and time, so a range is one scan, and writes go to one position
 * in the key space per series. It shows the cost of many append positions, and the benefit of
 * sorted keys.
 *
 *  1. The key number of point t of series s is s * 2^32 + t. The load phase appends to every series
 *     in turn, and so do the clients together, so that all series grow alike. Load generator i of
 *     n appends to the series i, i + n, ..., and queries them.
 *  2. A query reads 1 to `pointsmax` points, drawn uniformly. `recentproportion` of the queries end
 *     at the last point of the series; the others begin at a random earlier point. A reverse scan
 *     reads the same points, from the last to the first.
 *
 * Source: Pelkonen et al., "Gorilla: A Fast, Scalable, In-Memory Time Series Database", PVLDB
 * 8(12), 2015, section 2: many more writes than reads, and 85 % of the queries for data of the last
 * 26 hours.
 */
export const TIME_SERIES: PatternKind = {
  name: "time-series",
  description: "appends to 100 series, and scans of the latest points; keys contain the time",
  properties: {
    series: integerProperty("100", 1, 2 ** 20),
    /** The fraction of operations that append a point. */
    insertproportion: numberProperty("0.9", 0, 1),
    recentproportion: numberProperty("0.85", 0, 1),
    pointsmax: integerProperty("100", 1, 1_000_000),
  },
  make: (properties, size) => new TimeSeries(properties, size),
};

class TimeSeries implements Pattern {
  readonly ordered = true;
  readonly weights: KindWeights;
  readonly decidingProperties: Readonly<Record<string, string>>;
  private readonly records: number;
  private readonly series: number;
  private readonly insertProportion: number;
  private readonly recentProportion: number;
  private readonly pointsMax: number;
  private readonly lane: Lane;
  private readonly isReverse: boolean;
  /** Number of points that the clients have appended. */
  private appended = 0;

  constructor(properties: PropertyReader<string>, { records, lane, isReverse }: PatternSize) {
    this.lane = lane;
    this.isReverse = isReverse;
    this.records = records;
    this.series = properties.number("series");
    this.decidingProperties = { series: String(this.series) };
    this.insertProportion = properties.number("insertproportion");
    this.weights = [
      { value: OperationKind.insert, weight: this.insertProportion },
      { value: OperationKind.scan, weight: 1 - this.insertProportion },
    ];
    this.recentProportion = properties.number("recentproportion");
    this.pointsMax = properties.number("pointsmax");
    if (lane.count <= this.series) return;
    const problem = `${lane.count} load generators require at least ${lane.count} series`;
    throw new WorkloadError("WORKLOAD_VALUE", `time-series: ${problem}, got ${this.series}`);
  }

  toKeyNumber(record: number): number {
    return (record % this.series) * SERIES_STEP + Math.floor(record / this.series);
  }

  createChooser(random: Random): Chooser {
    const { index, count } = this.lane;
    const ownedSeries = Math.ceil((this.series - index) / count);
    /**
     * Returns the number of points in the generator's series with this local index, including
     * those from the load phase.
     */
    const countPoints = (localIndex: number) => {
      const loaded = Math.ceil((this.records - (index + localIndex * count)) / this.series);
      return Math.max(0, loaded) + Math.ceil((this.appended - localIndex) / ownedSeries);
    };
    const append = (operation: Operation): boolean => {
      const localIndex = this.appended % ownedSeries;
      operation.kind = OperationKind.insert;
      operation.keyNumber = (index + localIndex * count) * SERIES_STEP + countPoints(localIndex);
      this.appended++;
      return true;
    };
    const choose = (operation: Operation): void => {
      const localIndex = random.nextBelow(ownedSeries);
      const points = countPoints(localIndex);
      if (random.nextDouble() < this.insertProportion || points === 0) {
        append(operation);
        return;
      }
      const length = Math.min(points, 1 + random.nextBelow(this.pointsMax));
      const isRecent = random.nextDouble() < this.recentProportion;
      const first = isRecent ? points - length : random.nextBelow(points - length + 1);
      const point = this.isReverse ? first + length - 1 : first;
      operation.kind = OperationKind.scan;
      operation.scanLength = length;
      operation.keyNumber = (index + localIndex * count) * SERIES_STEP + point;
    };
    return { choose, repeat: append };
  }
}

const MIB = 1024 * 1024;

/**
 * Large values: few keys with 1 to 16 MiB each, half of the operations reads and half writes. It
 * shows how a store handles values that exceed its blocks, buffers and frames: whether it copies
 * them, rewrites them with every compaction, or delays small requests behind them.
 *
 * The numbers of bytes loaded and requested equal those of other workloads in the comparison, so
 * there are about a thousand times fewer records and operations.
 *
 * Source of the size distribution: file sizes on the web have a tail of x^-alpha with alpha near
 * 1.1; Crovella and Bestavros, "Self-Similarity in World Wide Web Traffic: Evidence and Possible
 * Causes", IEEE/ACM Transactions on Networking 5(6), 1997. Here the distribution is truncated at
 * both ends.
 */
export const LARGE_VALUES: PatternKind = {
  name: "large-values",
  description: "50 % reads, 50 % writes of 1 to 16 MiB values; same total bytes as other patterns",
  properties: {
    valuesize: textProperty(`boundedpareto:1.1,${MIB},${16 * MIB}`),
    /** The fraction of operations that are writes. */
    writeproportion: numberProperty("0.5", 0, 1),
  },
  sameBytes: true,
  make(properties, { records }): Pattern {
    const writeProportion = properties.number("writeproportion");
    return {
      weights: weighReadsAndUpdates(writeProportion),
      ordered: false,
      createChooser: (random) => ({
        choose(operation) {
          const isWrite = random.nextDouble() < writeProportion;
          operation.kind = isWrite ? OperationKind.update : OperationKind.read;
          operation.keyNumber = random.nextBelow(records);
        },
      }),
    };
  },
};

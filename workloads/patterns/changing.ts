// Patterns that change during a run, which show how fast a store, its cache or its balancer adapts.
//
// A client's `position` in the run is counted in the operations of all clients, which are assumed
// to take turns, so that a pattern does not depend on the speed of the store.

import { YCSB_THETA, Zipfian, ZipfianShape } from "../generators/zipfian.ts";
import { integerProperty, numberProperty } from "../properties.ts";
import { OperationKind } from "../workload.ts";
import { type Pattern, type PatternKind, weighReadsAndUpdates } from "./pattern-workload.ts";

/**
 * Diurnal: reads by day, writes by night. Only the operation mix changes during the run; the rate
 * is set by the load model. It shows whether a store tuned for one of the two handles the other,
 * and how large a compaction backlog the night's writes leave for the morning.
 *
 *  1. At the fraction t of a day, 0 at midnight, the write fraction is day + (night - day) (1 +
 *     cos(2 pi t)) / 2.
 *  2. Keys follow YCSB's Zipfian distribution with theta 0.99, and the popular keys do not change.
 *
 * Sources: the daily curve of the social graph's store in Cao, Dong, Vemuri and Du,
 * "Characterizing, Modeling, and Benchmarking RocksDB Key-Value Workloads at Facebook", FAST 2020;
 * mixes that swing between many reads and many writes in Xing, Wang and Aref, "An Adaptive
 * Hotspot-Aware Index for Oscillating Write-Heavy and Read-Heavy Workloads", arXiv 2406.09372.
 */
export const DIURNAL: PatternKind = {
  name: "diurnal",
  description: "two day-night cycles per run: 5 % writes at noon, 50 % at midnight",
  properties: {
    /** The fraction of writes at noon (`daywrites`) and at midnight (`nightwrites`). */
    daywrites: numberProperty("0.05", 0, 1),
    nightwrites: numberProperty("0.5", 0, 1),
    /** Number of days in a run. */
    days: integerProperty("2", 1, 1_000_000),
  },
  make(properties, { records, operations }): Pattern {
    const day = properties.number("daywrites");
    const swing = properties.number("nightwrites") - day;
    const dayOperations = getPeriod(operations) / properties.number("days");
    const shape = new ZipfianShape(records, YCSB_THETA);
    return {
      weights: weighReadsAndUpdates(day + swing / 2),
      ordered: false,
      createChooser(random, index, count) {
        let position = index - count;
        const keys = new Zipfian(random.split("keys"), shape);
        return {
          choose(operation) {
            position += count;
            const angle = (2 * Math.PI * position) / dayOperations;
            const isWrite = random.nextDouble() < day + (swing * (1 + Math.cos(angle))) / 2;
            operation.kind = isWrite ? OperationKind.update : OperationKind.read;
            operation.keyNumber = keys.next();
          },
        };
      },
    };
  },
};

/** Default number of hot sets in a run. */
const SHIFTS = 10;

/**
 * Hot-spot shift: most operations hit a small hot set, which is replaced at regular intervals by
 * keys that were not hot before. It shows the cost of a shift for a cache or a balancer, and how
 * fast it recovers.
 *
 *  1. The hot set of shift s = 0, 1, ... is the h key numbers starting at s * h, modulo the record
 *     count.
 *  2. `hotproportion` of the operations are uniform over the hot set, the others over the rest.
 *
 * Source: the shifting hot spot of Qiu et al., "HotRAP: Hot Record Retention and Promotion for
 * LSM-trees with Tiered Storage", arXiv 2402.02070, where 95 % of the operations hit 5 % of the
 * records. Their hot spot moves once per stage; here the length of a stage is configurable.
 */
export const HOTSPOT_SHIFT: PatternKind = {
  name: "hotspot-shift",
  description: "95 % of operations hit 5 % of the keys; the hot set moves ten times per run",
  properties: {
    /** The fraction of operations that are writes. */
    writeproportion: numberProperty("0.05", 0, 1),
    /** The fraction of records that are hot. */
    hotfraction: numberProperty("0.05", 0, 1),
    /** The fraction of operations that hit hot records. */
    hotproportion: numberProperty("0.95", 0, 1),
    /**
     * The number of operations between shifts, summed over all clients. Default: a tenth of the
     * run.
     */
    shiftoperations: integerProperty(undefined, 1),
  },
  make(properties, { records, operations }): Pattern {
    const writeProportion = properties.number("writeproportion");
    const hot = Math.max(1, Math.floor(records * properties.number("hotfraction")));
    const hotProportion = hot === records ? 1 : properties.number("hotproportion");
    const shiftOperations = properties.has("shiftoperations")
      ? properties.number("shiftoperations")
      : Math.ceil(getPeriod(operations) / SHIFTS);
    return {
      weights: weighReadsAndUpdates(writeProportion),
      ordered: false,
      createChooser(random, index, count) {
        let position = index - count;
        return {
          choose(operation) {
            position += count;
            const shift = Math.floor(position / shiftOperations);
            const isHot = random.nextDouble() < hotProportion;
            const drawn = isHot ? random.nextBelow(hot) : hot + random.nextBelow(records - hot);
            const isWrite = random.nextDouble() < writeProportion;
            operation.kind = isWrite ? OperationKind.update : OperationKind.read;
            operation.keyNumber = (shift * hot + drawn) % records;
          },
        };
      },
    };
  },
};

const RISE_START = 0.25;
const RISE_LENGTH = 0.05;
const FALL_START = 0.55;
const FALL_LENGTH = 0.2;

/**
 * Flash crowd: most operations suddenly hit one key, and later that traffic disappears. A key has
 * only one set of replicas, so this shows how much load those replicas can handle while other nodes
 * are idle, and whether requests for other keys suffer.
 *
 *  1. All other operations follow YCSB's Zipfian distribution with theta 0.99. The crowd targets
 *     the least popular key.
 *  2. The crowd's fraction of the operations is 0 for the first quarter of the run, rises linearly
 *     to its peak over 5 % of the run, stays there for 25 %, and falls linearly to 0 over 20 %.
 *
 * Source: the three phases (ramp-up, sustained traffic, ramp-down) of Ari, Hong, Miller, Brandt and
 * Long, "Managing flash crowds on the Internet", MASCOTS 2003. The phase lengths are our own
 * choice.
 */
export const FLASH_CROWD: PatternKind = {
  name: "flash-crowd",
  description: "one cold key gets 90 % of the operations for a quarter of the run",
  properties: {
    /** The fraction of writes, both inside and outside the crowd. */
    writeproportion: numberProperty("0.05", 0, 1),
    /** The crowd's fraction of all operations at its peak. */
    peakproportion: numberProperty("0.9", 0, 1),
  },
  make(properties, { records, operations }): Pattern {
    const writeProportion = properties.number("writeproportion");
    const peak = properties.number("peakproportion");
    const period = getPeriod(operations);
    const shape = new ZipfianShape(records, YCSB_THETA);
    return {
      weights: weighReadsAndUpdates(writeProportion),
      ordered: false,
      createChooser(random, index, count) {
        let position = index - count;
        const keys = new Zipfian(random.split("keys"), shape);
        return {
          choose(operation) {
            position += count;
            const crowd = peak * computeCrowdSize((position % period) / period);
            const isWrite = random.nextDouble() < writeProportion;
            operation.kind = isWrite ? OperationKind.update : OperationKind.read;
            operation.keyNumber = random.nextDouble() < crowd ? records - 1 : keys.next();
          },
        };
      },
    };
  },
};

/** Returns the size of the crowd relative to its peak, at the fraction t (0 to 1) of the run. */
function computeCrowdSize(t: number): number {
  const rampUp = (t - RISE_START) / RISE_LENGTH;
  const rampDown = (t - FALL_START) / FALL_LENGTH;
  return Math.max(0, Math.min(1, rampUp, 1 - rampDown));
}

/** The period of the pattern, in operations, if the run has only a time limit. */
const DEFAULT_PERIOD = 1_000_000;

/**
 * Returns the period of the pattern: the number of operations, summed over all clients, after which
 * it repeats.
 */
function getPeriod(operations: number): number {
  return operations === 0 ? DEFAULT_PERIOD : operations;
}

// A mix of operations in user-specified proportions, for `ringbench choose`.

import type { KindWeights } from "../access.ts";
import { WorkloadError } from "../errors.ts";
import { Discrete, type RankGenerator } from "../generators/generators.ts";
import { Permutation } from "../generators/scatter.ts";
import { TrueZipf } from "../generators/zipfian.ts";
import {
  choiceProperty,
  INT_MAX,
  integerProperty,
  numberProperty,
  type PropertyReader,
} from "../properties.ts";
import type { Random } from "../random.ts";
import { type Lane, type Operation, OperationKind, toGlobalKeyNumber } from "../workload.ts";
import type { Chooser, Pattern, PatternKind, PatternSize } from "./pattern-workload.ts";

/** The upper bound for key numbers created by inserts: more records than any disk can hold. */
const KEY_NUMBERS = 2 ** 40;

/**
 * Mix: reads, updates, inserts, scans, deletes and read-modify-writes on one store.
 *
 *  1. The operation kind is drawn according to the proportions, which need not sum to 1.
 *  2. Reads, updates and scans choose a record by popularity rank. `skew` is the exponent of the
 *     exact Zipf distribution, and 0 means uniform. With `latest`, the newest record is the most
 *     popular.
 *  3. An insert adds a record, and a delete removes the oldest one, so that no record is read after
 *     it has been deleted. If there are deletes, ranks are attached to the slots of a ring, with
 *     one slot per initial record: a new record inherits the slot, and thus the rank, of a deleted
 *     one.
 *  4. As in YCSB, all clients share the key numbers of the newest and the oldest record.
 *  5. For scans by prefix, the records are dealt to the prefixes in turn.
 *  6. Batches of inserts and deletes would soon empty the store by chance. If the inserts are meant
 *     to keep up, one therefore replaces a delete that would leave under half of the records.
 */
export const MIX: PatternKind = {
  name: "mix",
  description: "reads, updates, inserts, scans and deletes in custom proportions",
  properties: {
    readproportion: numberProperty("0.5", 0),
    updateproportion: numberProperty("0.5", 0),
    insertproportion: numberProperty("0", 0),
    scanproportion: numberProperty("0", 0),
    deleteproportion: numberProperty("0", 0),
    readmodifywriteproportion: numberProperty("0", 0),
    /** The number of records per scan. */
    scanlength: integerProperty("50", 1, INT_MAX),
    requestdistribution: choiceProperty("zipfian", "zipfian", "latest"),
    skew: numberProperty("0.99", 0, 10),
    /** The numbers of records that earlier runs have inserted and deleted since the load phase. */
    inserted: integerProperty("0", 0, KEY_NUMBERS / 2),
    deleted: integerProperty("0", 0, KEY_NUMBERS / 2),
  },
  make(properties, size) {
    const hasPrefixes = size.hasPrefixes && properties.number("scanproportion") > 0;
    return new Mix(properties, { ...size, hasPrefixes });
  },
};

/** Feed: the keys are a user and a rising number, and a scan reads the newest ten of a user. */
export const FEED: PatternKind = {
  name: "feed",
  description: "80 % scans of a user's newest ten records, 20 % inserts; keys begin with the user",
  properties: {
    ...MIX.properties,
    readproportion: numberProperty("0", 0),
    updateproportion: numberProperty("0", 0),
    insertproportion: numberProperty("0.2", 0),
    scanproportion: numberProperty("0.8", 0),
    scanlength: integerProperty("10", 1, INT_MAX),
  },
  scanMode: "prefix+reverse",
  make: (properties, size) => new Mix(properties, size),
};

/** Returns the pattern of this name, if it has the properties and the operations of `MIX`. */
export function findMix(name: string): PatternKind | undefined {
  return [MIX, FEED].find((kind) => kind.name === name);
}

/** The load phase gives each prefix this many records. */
const RECORDS_PER_PREFIX = 100;

const PROPORTIONS: readonly { readonly name: string; readonly kind: OperationKind }[] = [
  { name: "readproportion", kind: OperationKind.read },
  { name: "updateproportion", kind: OperationKind.update },
  { name: "insertproportion", kind: OperationKind.insert },
  { name: "scanproportion", kind: OperationKind.scan },
  { name: "deleteproportion", kind: OperationKind.delete },
  { name: "readmodifywriteproportion", kind: OperationKind.readModifyWrite },
];

class Mix implements Pattern {
  readonly ordered = false;
  readonly keyNumbers = KEY_NUMBERS;
  readonly weights: KindWeights;
  readonly prefixCount: number | undefined;
  /** Present if neighbouring key numbers have neighbouring keys, which popular ones must not. */
  private readonly scattering: Permutation | undefined;
  private readonly records: number;
  /** With fewer live records than this, an insert replaces a delete (item 6). */
  private readonly deletableMin: number;
  private readonly scanLength: number;
  private readonly isLatest: boolean;
  private readonly skew: number;
  /**
   * The number of slots in the ring (item 3 in the comment on `MIX`); 0 if there are no deletes.
   */
  private readonly slotCount: number;
  /** The live records are those with `oldest` <= key number < `next`. */
  private oldest: number;
  private next: number;
  /** This load generator's position among several, each of which inserts different keys. */
  private readonly lane: Lane;
  /** The first key number that this run inserts. */
  private readonly loaded: number;

  constructor(properties: PropertyReader<string>, size: PatternSize) {
    const { records, lane, keyShape, hasPrefixes, batch } = size;
    const all = PROPORTIONS.map(({ name, kind }) => ({
      value: kind,
      weight: properties.number(name),
    }));
    this.weights = all.filter(({ weight }) => weight > 0);
    if (this.weights.length === 0) {
      throw new WorkloadError(
        "WORKLOAD_VALUE",
        "mix: at least one proportion must be greater than 0",
      );
    }
    this.records = records;
    const keepsUp = properties.number("insertproportion") >= properties.number("deleteproportion");
    this.deletableMin = batch > 1 && keepsUp ? records / 2 + batch : 0;
    this.prefixCount = hasPrefixes ? Math.ceil(records / RECORDS_PER_PREFIX) : undefined;
    this.scattering = keyShape === "rising" || hasPrefixes ? new Permutation(records) : undefined;
    this.scanLength = properties.number("scanlength");
    this.isLatest = properties.text("requestdistribution") === "latest";
    this.skew = properties.number("skew");
    this.slotCount = properties.number("deleteproportion") > 0 ? records : 0;
    this.oldest = properties.number("deleted");
    this.next = records + properties.number("inserted");
    this.lane = lane;
    this.loaded = this.next;
    if (this.slotCount > 0 && lane.count > 1) {
      const advice = "remove the deletes, or use a single load generator";
      throw new WorkloadError(
        "WORKLOAD_VALUE",
        `mix: multiple load generators would delete the same records; ${advice}`,
      );
    }
    if (this.oldest >= this.next) {
      throw new WorkloadError("WORKLOAD_VALUE", "mix: all records have been deleted");
    }
  }

  createChooser(random: Random): Chooser {
    const kinds = new Discrete(random, this.weights);
    const ranks = createRankGenerator(random.split("ranks"), this.next - this.oldest, this.skew);
    // Never delete the last record, because the other operations need at least one.
    const isPossible = (kind: number) =>
      kind !== OperationKind.delete || this.next - this.oldest > 1;
    return {
      choose: (operation: Operation) => {
        let kind = kinds.next() as OperationKind;
        if (kind === OperationKind.delete && this.next - this.oldest < this.deletableMin) {
          kind = OperationKind.insert;
        }
        operation.kind = isPossible(kind) ? kind : OperationKind.update;
        this.chooseKey(operation, ranks);
      },
      repeat: (operation: Operation) => {
        if (!isPossible(operation.kind)) return false;
        this.chooseKey(operation, ranks);
        return true;
      },
    };
  }

  private chooseKey(operation: Operation, ranks: RankGenerator): void {
    const { kind } = operation;
    if (kind === OperationKind.insert) operation.keyNumber = this.next++;
    else if (kind === OperationKind.delete) operation.keyNumber = this.oldest++;
    else operation.keyNumber = this.drawKeyNumber(ranks);
    operation.keyNumber = toGlobalKeyNumber(operation.keyNumber, this.loaded, this.lane);
    if (kind === OperationKind.scan) operation.scanLength = this.scanLength;
  }

  private drawKeyNumber(ranks: RankGenerator): number {
    const count = this.next - this.oldest;
    const rank = ranks.nextRank(count);
    if (this.isLatest) return this.next - 1 - rank;
    const { slotCount, scattering } = this;
    const place = scattering !== undefined && rank < this.records ? scattering.at(rank) : rank;
    if (slotCount === 0) return place;
    const first = this.next - slotCount;
    const slot = place % slotCount;
    const number = first + ((((slot - first) % slotCount) + slotCount) % slotCount);
    return number < this.oldest ? this.oldest + rank : number;
  }
}

function createRankGenerator(random: Random, count: number, skew: number): RankGenerator {
  if (skew > 0) return new TrueZipf(random, count, skew);
  return { nextRank: (size) => random.nextBelow(size) };
}

// A mix of operations in user-specified proportions, for `ringbench choose`.

import { WorkloadError } from "../errors.ts";
import { Discrete, type RankGenerator } from "../generators/generators.ts";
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
  make: (properties, size) => new Mix(properties, size),
};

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
  readonly kinds: readonly OperationKind[];
  private readonly weights: readonly { readonly value: OperationKind; readonly weight: number }[];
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

  constructor(properties: PropertyReader<string>, { records, lane }: PatternSize) {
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
    this.kinds = this.weights.map(({ value }) => value);
    this.scanLength = properties.number("scanlength");
    this.isLatest = properties.text("requestdistribution") === "latest";
    this.skew = properties.number("skew");
    this.slotCount = this.kinds.includes(OperationKind.delete) ? records : 0;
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
    return {
      choose: (operation: Operation) => {
        let kind = kinds.next() as OperationKind;
        // Never delete the last record, because the other operations need at least one.
        if (kind === OperationKind.delete && this.next - this.oldest === 1) {
          kind = OperationKind.update;
        }
        operation.kind = kind;
        if (kind === OperationKind.insert) operation.keyNumber = this.next++;
        else if (kind === OperationKind.delete) operation.keyNumber = this.oldest++;
        else operation.keyNumber = this.drawKeyNumber(ranks);
        operation.keyNumber = toGlobalKeyNumber(operation.keyNumber, this.loaded, this.lane);
        if (kind === OperationKind.scan) operation.scanLength = this.scanLength;
      },
    };
  }

  private drawKeyNumber(ranks: RankGenerator): number {
    const count = this.next - this.oldest;
    const rank = ranks.nextRank(count);
    if (this.isLatest) return this.next - 1 - rank;
    if (this.slotCount === 0) return rank;
    const { slotCount } = this;
    const first = this.next - slotCount;
    const slot = rank % slotCount;
    const number = first + ((((slot - first) % slotCount) + slotCount) % slotCount);
    return number < this.oldest ? this.oldest + rank : number;
  }
}

function createRankGenerator(random: Random, count: number, skew: number): RankGenerator {
  if (skew > 0) return new TrueZipf(random, count, skew);
  return { nextRank: (size) => random.nextBelow(size) };
}

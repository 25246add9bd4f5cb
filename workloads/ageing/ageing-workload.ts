// One phase of phases.ts as a workload, with the keys and values of db_bench. Records are numbered
// in the order of their insertion, so the live ones are a range, and the oldest come first.

import { createSettingError } from "../access.ts";
import { DEFAULT_COMPRESSION_RATIO } from "../buffers.ts";
import { getCachedValues, type ValueSettings } from "../db-bench/values.ts";
import { checkInteger } from "../errors.ts";
import { KeyBuffer } from "../keys.ts";
import type { PatternWorkloadOptions } from "../patterns/pattern-workload.ts";
import { Random } from "../random.ts";
import {
  countDealt,
  EMPTY_VALUE,
  isWrite,
  OperationKind,
  PlainWorkload,
  type Workload,
  type WorkloadClient,
} from "../workload.ts";
import { type AgeingPhase, countPhaseOperations, findAgeingPhase } from "./phases.ts";

export interface AgeingOptions extends PatternWorkloadOptions {
  /** Compressed size / original size of a value, 0 to 1. The default depends on the workload. */
  readonly compressionRatio?: number | undefined;
  /** For a phase of ageing, those that have run on the store before. Default: none. */
  readonly earlierPhases?: readonly string[] | undefined;
}

const KEY_BYTES = 16;
/** With fewer, the deletes would leave no record. */
const RECORDS_MIN = 10;

const KINDS: Readonly<Record<AgeingPhase["action"], OperationKind>> = {
  append: OperationKind.insert,
  overwrite: OperationKind.update,
  read: OperationKind.read,
  delete: OperationKind.delete,
  seek: OperationKind.scan,
};

export class AgeingWorkload extends PlainWorkload implements Workload {
  readonly name: string;
  readonly recordCount: number;
  readonly operationCount: number;
  readonly properties = {};
  readonly seed: number;
  readonly kinds: readonly OperationKind[];
  readonly dataSet: string;
  readonly recordBytesMax: number;
  readonly #phase: AgeingPhase;
  /** The numbers of the records that are live when the phase begins; `end` is exclusive. */
  readonly #live: { first: number; end: number };
  readonly #valueSettings: ValueSettings;

  /** Throws WORKLOAD_VALUE for a number out of range, and for a setting that has no effect. */
  constructor(phase: AgeingPhase, options: AgeingOptions) {
    super();
    const { records, seed, valueBytes, compressionRatio = DEFAULT_COMPRESSION_RATIO } = options;
    checkInteger("records", records, RECORDS_MIN, 2 ** 31);
    checkInteger("value size", valueBytes, 0, 2 ** 30);
    refuseAccess(phase, options);
    this.#phase = phase;
    this.name = phase.name;
    this.recordCount = records;
    this.operationCount = options.operations;
    this.seed = seed;
    this.kinds = [KINDS[phase.action]];
    this.recordBytesMax = valueBytes;
    this.#valueSettings = { seed, compressionRatio, valueBytes };
    this.#live = { first: 0, end: records };
    for (const earlier of (options.earlierPhases ?? []).map(findAgeingPhase)) {
      if (earlier === undefined || earlier.condition === "empty") continue;
      const count = countPhaseOperations(earlier, records);
      if (earlier.action === "delete") this.#live.first += count;
      if (earlier.action === "append") this.#live.end += count;
    }
    this.dataSet = `ageing ${this.#live.first} ${this.#live.end} ${valueBytes}`;
  }

  loadCount(index: number, count: number): number {
    return countDealt(this.#live.end - this.#live.first, index, count);
  }

  loadClient(index: number, count: number): WorkloadClient {
    const random = new Random(this.seed).split("load").split(index);
    const pick = (position: number) => this.#live.first + index + position * count;
    return this.#createClient(OperationKind.insert, random, pick);
  }

  runClient(index: number, count: number): WorkloadClient {
    const { action, condition } = this.#phase;
    const { first, end } = this.#live;
    const random = new Random(this.seed).split(this.name).split(index);
    const start = action === "delete" ? first : condition === "empty" ? 0 : end;
    const pick = (position: number) => {
      // A queue looks for its head from the start of the key space.
      if (action === "seek") return 0;
      if (action === "append" || action === "delete") return start + index + position * count;
      return first + random.nextBelow(end - first);
    };
    return this.#createClient(KINDS[action], random, pick);
  }

  /** Returns the overwrites during which the process is killed, before this phase. */
  createKilledClient(): WorkloadClient {
    const { first, end } = this.#live;
    const random = new Random(this.seed).split("killed");
    const pick = () => first + random.nextBelow(end - first);
    return this.#createClient(OperationKind.update, random, pick);
  }

  #createClient(kind: OperationKind, random: Random, pick: (position: number) => number) {
    const key = new KeyBuffer(KEY_BYTES);
    const values = isWrite(kind) ? getCachedValues(this.#valueSettings, "run") : undefined;
    values?.prepare(values.count);
    let position = 0;
    const client: WorkloadClient = {
      next(operation) {
        operation.kind = kind;
        operation.keyNumber = pick(position++);
        key.set(operation.keyNumber);
        operation.key = key.bytes;
        operation.value = values?.get(random.nextBelow(values.count)) ?? EMPTY_VALUE;
        operation.field = -1;
        operation.scanLength = kind === OperationKind.scan ? 1 : 0;
      },
    };
    return client;
  }
}

function refuseAccess({ name }: AgeingPhase, options: AgeingOptions): void {
  const settings = ["batch", "multiGet", "misses", "scanMode", "keyShape"] as const;
  const given = settings.find((setting) => options[setting] !== undefined);
  if (given === undefined) return;
  throw createSettingError(given, `${name} has its own keys and calls; remove this setting`);
}

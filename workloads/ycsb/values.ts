// The values that clients write: records and single fields.
//
// There are three sources. With fields of constant length, values are views into a prepared pool of
// random bytes at one of 16,384 offsets, without copying or allocation. With varying lengths, each
// field is copied from a random offset in the pool into a buffer. With dataintegrity, every byte is
// derived from the key.

import {
  createCompressiblePool,
  createPoolViews,
  createYcsbPool,
  LARGE_VALUE_BYTES,
  Scratch,
} from "../buffers.ts";
import {
  HistogramGenerator,
  type HistogramTable,
  type IntegerGenerator,
  Uniform,
} from "../generators/generators.ts";
import { YCSB_THETA, Zipfian, ZipfianShape } from "../generators/zipfian.ts";
import { Random } from "../random.ts";
import type { CoreSettings } from "./core-settings.ts";
import type { RecordLayout } from "./record.ts";

/** Number of offsets in a pool at which a value can start; a power of two. */
const VIEW_COUNT = 16_384;

/** Number of characters that YCSB derives from one random integer. */
const YCSB_GROUP_BYTES = 6;

/** Produces the values of one client. Each value is valid until the next call. */
export interface ValueSource {
  /** Returns a complete record. */
  record(key: Uint8Array): Uint8Array;
  /** Returns the bytes of one field. */
  field(key: Uint8Array, field: number): Uint8Array;
}

/** The most recently created values, with a cache key built from their parameters. */
let cached: { readonly cacheKey: string; readonly values: ConstantValues } | undefined;

/** Pools and views of a workload with fields of constant length, shared by its clients. */
export class ConstantValues {
  /**
   * Returns the cached values if the parameters match the previous call. A suite runs many
   * workloads with the same seed and layout in a row, and filling a pool takes longer than a short
   * run.
   */
  static getOrCreate(
    seed: number,
    layout: RecordLayout,
    ratio: number | undefined,
  ): ConstantValues {
    const cacheKey = [seed, layout.fieldLengthMaxBytes, layout.recordBytesMax, ratio].join(" ");
    if (cached?.cacheKey !== cacheKey) {
      const random = new Random(seed).split("values");
      cached = { cacheKey, values: new ConstantValues(random, layout, ratio) };
    }
    return cached.values;
  }

  private readonly views: Readonly<Record<"load" | "run", ValueViews>>;

  private constructor(random: Random, layout: RecordLayout, compressionRatio: number | undefined) {
    const length = layout.fieldLengthMaxBytes;
    const bytesMin = 2 * layout.recordBytesMax;
    const pool =
      compressionRatio === undefined
        ? createYcsbPool(random, length, bytesMin)
        : createCompressiblePool(random, compressionRatio, bytesMin);
    const createViews = (unit: number): ValueViews => {
      const offsets = { unit, count: VIEW_COUNT };
      return {
        records: createPoolViews(random, pool, { ...offsets, length: layout.recordBytesMax }),
        fields: createPoolViews(random, pool, { ...offsets, length }),
      };
    };
    const load = createViews(length);
    // The pool has too few field boundaries for the updates of large records. The load still uses
    // them, because kept stores are recognized by its values.
    const isLarge = layout.recordBytesMax > LARGE_VALUE_BYTES;
    this.views = { load, run: isLarge ? createViews(YCSB_GROUP_BYTES) : load };
  }

  createSource(random: Random, phase: "load" | "run"): ValueSource {
    return new PooledSource(random, this.views[phase]);
  }
}

interface ValueViews {
  readonly records: readonly Uint8Array[];
  readonly fields: readonly Uint8Array[];
}

class PooledSource implements ValueSource {
  private readonly random: Random;
  private readonly records: readonly Uint8Array[];
  private readonly fields: readonly Uint8Array[];

  constructor(random: Random, { records, fields }: ValueViews) {
    this.random = random;
    this.records = records;
    this.fields = fields;
  }

  record(): Uint8Array {
    return this.records[this.random.nextInt32() & (VIEW_COUNT - 1)]!;
  }

  field(): Uint8Array {
    return this.fields[this.random.nextInt32() & (VIEW_COUNT - 1)]!;
  }
}

/** The pool for fields of varying length, shared by the clients of a workload. */
export class VaryingValues {
  private readonly settings: CoreSettings;
  private readonly layout: RecordLayout;
  private readonly table: HistogramTable | undefined;
  private readonly pool: Uint8Array;

  constructor(
    random: Random,
    settings: CoreSettings,
    layout: RecordLayout,
    table: HistogramTable | undefined,
  ) {
    this.settings = settings;
    this.layout = layout;
    this.table = table;
    const bytesMin = 2 * layout.fieldLengthMaxBytes;
    const ratio = settings.compressionRatio;
    this.pool =
      ratio === undefined
        ? createYcsbPool(random, YCSB_GROUP_BYTES, bytesMin)
        : createCompressiblePool(random, ratio, bytesMin);
  }

  createSource(random: Random): ValueSource {
    const lengths = createFieldLengthGenerator(random, this.settings, this.table);
    return new VaryingSource(random, lengths, this.layout, this.pool);
  }
}

class VaryingSource implements ValueSource {
  private readonly random: Random;
  private readonly lengths: IntegerGenerator;
  private readonly layout: RecordLayout;
  private readonly pool: Uint8Array;
  private readonly groups: number;
  private readonly fieldLengths: Float64Array;
  private readonly scratch: Scratch;

  constructor(random: Random, lengths: IntegerGenerator, layout: RecordLayout, pool: Uint8Array) {
    this.random = random;
    this.lengths = lengths;
    this.layout = layout;
    this.pool = pool;
    this.groups = Math.floor((pool.length - layout.fieldLengthMaxBytes) / YCSB_GROUP_BYTES) + 1;
    this.fieldLengths = new Float64Array(layout.fieldCount);
    this.scratch = new Scratch();
  }

  record(): Uint8Array {
    let bytes = this.layout.headerBytes;
    for (let i = 0; i < this.fieldLengths.length; i++) {
      const length = this.lengths.next();
      this.fieldLengths[i] = length;
      bytes += length;
    }
    this.scratch.reserve(bytes);
    let offset = this.layout.headerBytes;
    for (let i = 0; i < this.fieldLengths.length; i++) {
      const length = this.fieldLengths[i]!;
      this.layout.writeLength(this.scratch.bytes, i, length);
      this.fill(offset, length);
      offset += length;
    }
    return this.scratch.view(bytes);
  }

  field(): Uint8Array {
    const length = this.lengths.next();
    this.scratch.reserve(length);
    this.fill(0, length);
    return this.scratch.view(length);
  }

  private fill(offset: number, length: number): void {
    const start = this.random.nextBelow(this.groups) * YCSB_GROUP_BYTES;
    const bytes = this.scratch.bytes;
    // A loop avoids a view of the pool, which would allocate one object per field.
    for (let i = 0; i < length; i++) bytes[offset + i] = this.pool[start + i]!;
  }
}

/** Creates the generator of field lengths, in bytes. */
function createFieldLengthGenerator(
  random: Random,
  settings: CoreSettings,
  table: HistogramTable | undefined,
): IntegerGenerator {
  const { fieldLengthMinBytes: min, fieldLengthBytes: max } = settings;
  if (table !== undefined) return new HistogramGenerator(random, table);
  if (settings.fieldLengthDistribution === "zipfian") {
    return new Zipfian(random, new ZipfianShape(max - min + 1, YCSB_THETA), min);
  }
  return new Uniform(random, min, max);
}

/** Values derived from key and field name (dataintegrity). */
export class IntegritySource implements ValueSource {
  private readonly layout: RecordLayout;
  private readonly fieldNames: readonly Uint8Array[];
  private readonly scratch: Scratch;

  /** @param layout must have constant field lengths. */
  constructor(layout: RecordLayout, fieldNamePrefix: string) {
    this.layout = layout;
    this.fieldNames = Array.from({ length: layout.fieldCount }, (_, field) =>
      Buffer.from(`${fieldNamePrefix}${field}`, "latin1"),
    );
    this.scratch = new Scratch(layout.recordBytesMax);
  }

  record(key: Uint8Array): Uint8Array {
    const length = this.layout.fieldLengthMaxBytes;
    for (let field = 0; field < this.fieldNames.length; field++) {
      const name = this.fieldNames[field]!;
      writeIntegrityValue(this.scratch.bytes, field * length, length, key, name);
    }
    return this.scratch.view(this.layout.recordBytesMax);
  }

  field(key: Uint8Array, field: number): Uint8Array {
    const length = this.layout.fieldLengthMaxBytes;
    writeIntegrityValue(this.scratch.bytes, 0, length, key, this.fieldNames[field]!);
    return this.scratch.view(length);
  }
}

const COLON = 58;
const MINUS = 45;
const ZERO = 48;

/**
 * Writes a value of YCSB's dataintegrity=true to `target`, from `offset` for `length` bytes. It is
 * derived from key and field name:
 *
 *  1. Start with key, ":" and field name.
 *  2. While shorter than `length`, append ":", then in decimal the hash of the text so far, that
 *     ":" included, as Java's String.hashCode computes it: h = 31 h + character, modulo 2^32,
 *     signed.
 *  3. Cut to `length`.
 *
 * Such values reveal corruption and loss, but neither stale reads nor lost updates, since an update
 * writes the same bytes again.
 */
function writeIntegrityValue(
  target: Uint8Array,
  offset: number,
  length: number,
  key: Uint8Array,
  fieldName: Uint8Array,
): void {
  const end = offset + length;
  let at = offset;
  // Writes beyond the end have no effect, but the hash still includes the character.
  let hash = 0;
  for (let i = 0; i < key.length; i++) {
    const byte = key[i]!;
    if (at < end) target[at++] = byte;
    hash = (Math.imul(hash, 31) + byte) | 0;
  }
  if (at < end) target[at++] = COLON;
  hash = (Math.imul(hash, 31) + COLON) | 0;
  for (let i = 0; i < fieldName.length; i++) {
    const byte = fieldName[i]!;
    if (at < end) target[at++] = byte;
    hash = (Math.imul(hash, 31) + byte) | 0;
  }
  while (at < end) {
    target[at++] = COLON;
    hash = (Math.imul(hash, 31) + COLON) | 0;
    let rest = Math.abs(hash);
    let next = hash;
    if (hash < 0) {
      if (at < end) target[at++] = MINUS;
      next = (Math.imul(next, 31) + MINUS) | 0;
    }
    let unit = 1;
    while (unit * 10 <= rest) unit *= 10;
    for (; unit >= 1; unit = Math.floor(unit / 10)) {
      const digit = Math.floor(rest / unit);
      rest -= digit * unit;
      if (at < end) target[at++] = ZERO + digit;
      next = (Math.imul(next, 31) + ZERO + digit) | 0;
    }
    hash = next;
  }
}

// Tracks what a store must contain for a sample of its keys, and evaluates reads of these keys.
//
// A key is sampled if the bits of `#mask` are 0 in its hash. The mask widens when the sample gets
// too large or too costly. An operation on any other key costs one hash, and allocates nothing. The
// first write of a run clears the mask, so that enough of the keys that it writes are sampled.
//
// A few keys may get much of the traffic, and a store may treat them specially, as in a cache. So
// the keys that a run has used most stay in the sample as hot keys, whatever the mask is.
//
// Several load generators each get a copy (`fork`). None sees the writes of the others, so a read
// that looks wrong is only a suspect until `merge` has the writes of all.
//
// Invariants:
//  I1. Every key in `#keys` passes `#mask` or is hot, so none of its writes is missed. A key
//      becomes hot only while that holds for it, or before the run has written it.
//  I2. Every key that was ever written and passes `#widestMask` has its hash in `#keys`. So in a
//      store that began empty, other keys that pass it do not exist.
//  I3. Writes that overlap in time may apply in any order, so `digests` has all of the last ones.
//      If stale reads are allowed, it has all writes since the store was empty.

import { crc32 } from "node:zlib";

export interface SampledKey {
  readonly key: Uint8Array;
  /** The first `digestCount` of them are the values that the key may have (I3). */
  readonly digests: number[];
  /** DIGESTS_MAX if the key may have any value. */
  digestCount: number;
  /** The number of unacknowledged writes. A failed write stays one, since it may still apply. */
  pendingCount: number;
  /** The value of `KeySample.time` after a write of this key last began or ended. */
  changedAt: number;
  /** The number of its writes and checked reads in this run. */
  useCount: number;
  /** A copy of a hot key's value, which costs less than a checksum that is rarely needed. */
  copy: Uint8Array | undefined;
  /** Whether `digests[0]` has yet to be computed from `copy`. */
  isCopied: boolean;
}

/** A key in base64, and the digests that it may have. Without digests it may have any value. */
export type SavedKey = readonly [string, readonly number[]];

/** A sample as plain data. */
export interface SavedSample {
  readonly salt: number;
  readonly mask: number;
  readonly beganEmpty: boolean;
  readonly keys: readonly SavedKey[];
  /** Set by `fork` if a read must return the last write. */
  readonly isFresh?: boolean | undefined;
  /** See `KeySample.reorderNs`. Default: 0. */
  readonly reorderNs?: number | undefined;
}

/** The observations of one load generator since `fork`, as plain data. */
export interface SampleReport {
  /** The generator has tracked all its writes of the keys that pass this mask. */
  readonly mask: number;
  readonly written: SavedSample["keys"];
  readonly suspects: readonly Suspect[];
  readonly checkedCount: number;
  readonly example: string | undefined;
}

/** A read that is wrong unless another load generator wrote its key. */
type Suspect = readonly [hash: number, digest: number, example: string];

/** Stands for a value that is not kept until it is checked. */
export class DigestedValue {
  readonly length: number;
  readonly digest: number;

  constructor(value: Uint8Array) {
    this.length = value.length;
    this.digest = computeDigest(value);
  }
}

type Value = Uint8Array | DigestedValue | undefined;

/** The sample has half as many to this many of the loaded keys, and of those that a run writes. */
const KEYS_MAX = 1024;
/** To save time, the sample is not reduced below this size, nor below one key in 32. */
const KEYS_MIN = 16;
const THRIFTY_MASK = 31;
/** The mask widens after this many sampled overwrites. Each KiB of a value counts as one more. */
const OVERWRITE_COST_MAX = 1024;
/** With fewer writes, the hot keys cannot be told from the others. */
const WRITES_BEFORE_WIDENING = 256;
const HOT_KEYS_MAX = 32;
const HOT_USES_MIN = 3;
/** So many of the first reads are counted to find keys that are hot without being written. */
const COUNTED_READS = 2048;
/** The high bits of a hash index `#mayBeHot`. */
const HOT_FILTER_BITS = 11;
const DIGESTS_MAX = 256;
/** After its first reads, a run checks few enough that they do not affect the 99th percentile. */
export const FIRST_READS = 1024;
const FIRST_SCANNED_ROWS = 8192;
export const READS_SKIPPED = 250;

const ABSENT = -1;
const LENGTH_UNIT = 2 ** 32;

/** Combines the length and the checksum of a value. */
export function computeDigest(value: Value): number {
  if (value === undefined) return ABSENT;
  if (value instanceof DigestedValue) return value.digest;
  return value instanceof Uint8Array ? value.length * LENGTH_UNIT + crc32(value) : Number.NaN;
}

export class KeySample {
  checkedCount = 0;
  /** The first wrong result of the run. */
  example: string | undefined;
  /** A logical clock that advances when a sampled write begins or ends. */
  time = 0;
  /** The digests of the records that the store had before, as the run first read them. */
  firstDigests: number[] = [];
  /** Whether a read may return any earlier value of its key, or nothing. */
  readonly allowsStale: boolean;
  /** For so long after its acknowledgement, a write may win against a later one. */
  readonly reorderNs: number;
  /** The writes that end at a time, in the order of those times. */
  readonly #ending: { readonly sampled: SampledKey; readonly atNs: number }[] = [];
  readonly #salt: number;
  readonly #keys = new Map<number, SampledKey>();
  readonly #hot = new Set<number>();
  /** Spares most other keys the look-up in `#hot`. */
  readonly #mayBeHot = new Uint8Array(2 ** HOT_FILTER_BITS);
  /** The first reads of the run, by the hash of their key. */
  readonly #readCounts = new Map<number, number>();
  /** The suspects by the hash of their key. They exist while other generators use the store. */
  #suspects: Map<number, Suspect> | undefined;
  #beganEmpty: boolean;
  #mask = 0;
  #widestMask = 0;
  #runStart = 0;
  #writtenCount = 0;
  #runWrites = 0;
  #readsToCount = 0;
  #overwriteCost = 0;
  #clearsMask = false;
  #readsToSkip = 0;
  #scansToSkip = 0;
  #scannedRows = 0;

  constructor({ salt, mask, beganEmpty, keys, reorderNs = 0 }: SavedSample, allowsStale: boolean) {
    this.#salt = salt | 0;
    this.reorderNs = reorderNs;
    this.#applyMask(mask);
    this.#beganEmpty = beganEmpty;
    this.allowsStale = allowsStale;
    for (const [text, digests] of keys) this.#add(Buffer.from(text, "base64"), digests);
  }

  save(): SavedSample {
    this.beginRun();
    const keys = Array.from(this.#keys.values(), saveKey);
    return { salt: this.#salt, mask: this.#mask, beganEmpty: this.#beganEmpty, keys };
  }

  /** Returns the copy for other load generators. Call while no write is in progress. */
  fork(): SavedSample {
    const { example } = this;
    const saved = this.save();
    this.example = example;
    this.#suspects = new Map();
    return this.allowsStale ? saved : { ...saved, isFresh: true, reorderNs: this.reorderNs };
  }

  /** Ends what `fork` began. */
  report(): SampleReport {
    const written = this.listKeys().filter(({ changedAt }) => changedAt > this.#runStart);
    const suspects = [...this.#suspects!.values()];
    this.#suspects = undefined;
    const { checkedCount, example } = this;
    const mask = this.#clearsMask ? 0 : this.#mask;
    return { mask, written: written.map(saveKey), suspects, checkedCount, example };
  }

  /** Adds what the other load generators saw. A key may now have the last write of any of them. */
  merge(others: readonly SampleReport[]): void {
    const reports = [this.report(), ...others];
    const merged = new Map<number, SavedSample["keys"][number]>();
    const writes = reports.map(({ written }) => {
      const own = written.map(([text, digests]) => {
        const key = Buffer.from(text, "base64");
        const hash = this.#hash(key, 0, key.length);
        const [otherText, earlier] = merged.get(hash) ?? [text, digests];
        const isKnown = otherText === text && earlier.length > 0 && digests.length > 0;
        merged.set(hash, [text, isKnown ? [...new Set([...earlier, ...digests])] : []]);
        return [hash, digests] as const;
      });
      return new Map(own);
    });
    for (const [text, digests] of merged.values()) {
      this.#add(Buffer.from(text, "base64"), digests).changedAt = ++this.time;
    }
    this.#clearsMask = false;
    const isTrackedByAll = (hash: number) => {
      return reports.every(({ mask }, lane) => (hash & mask) === 0 || writes[lane]!.has(hash));
    };
    this.#setHot([...this.#hot].filter(isTrackedByAll));
    this.#applyMask(reports.reduce((all, { mask }) => all | mask, 0));
    const mayHaveWritten = (lane: number, [hash, digest]: Suspect): boolean => {
      const digests = writes[lane]!.get(hash);
      if (digests === undefined) return (hash & reports[lane]!.mask) !== 0;
      return !this.allowsStale || digests.length === 0 || digests.includes(digest);
    };
    for (const [lane, { suspects, example }] of reports.entries()) {
      const wrong = suspects.find((suspect) => {
        return !reports.some((_, other) => other !== lane && mayHaveWritten(other, suspect));
      });
      this.example ??= example ?? wrong?.[2];
    }
    for (const { checkedCount } of others) this.checkedCount += checkedCount;
  }

  /** Call while no write is in progress. */
  beginRun(): void {
    this.#runStart = this.time;
    this.#runWrites = 0;
    this.#setHot([]);
    this.#readCounts.clear();
    this.#readsToCount = this.allowsStale ? 0 : COUNTED_READS;
    for (const sampled of this.#keys.values()) sampled.useCount = 0;
    this.#applyMask(this.#widestMask);
    while (this.#keys.size > KEYS_MAX) this.#applyMask(2 * this.#mask + 1);
    this.#clearsMask = !this.allowsStale;
    this.resetBudget();
    this.checkedCount = 0;
    this.example = undefined;
    this.firstDigests = [];
  }

  /** Lets the next reads and scans be checked as often as the first ones of a run. */
  resetBudget(): void {
    [this.#readsToSkip, this.#scansToSkip, this.#scannedRows] = [0, 0, 0];
  }

  /** Call if the store was written without this sample's knowledge. */
  forget(): void {
    this.#keys.clear();
    this.#beganEmpty = false;
  }

  /** Returns the keys, the last written first. */
  listKeys(): SampledKey[] {
    return [...this.#keys.values()].sort((a, b) => b.changedAt - a.changedAt);
  }

  /** Returns the keys whose value is known, the last written first. */
  listKnownKeys(): SavedKey[] {
    return this.listKeys()
      .map(saveKey)
      .filter(([, digests]) => digests.length > 0);
  }

  /** Estimates the store's records from those in the sample. Undefined if others have filled it. */
  estimateRecords(): { readonly count: number; readonly meanBytes: number } | undefined {
    if (!this.#beganEmpty) return undefined;
    let count = 0;
    let bytes = 0;
    for (const [hash, sampled] of this.#keys) {
      const digest = readDigests(sampled)[0] ?? ABSENT;
      // Only these keys are a uniform sample (I2).
      if ((hash & this.#widestMask) !== 0 || digest === ABSENT) continue;
      count++;
      bytes += sampled.key.length + Math.floor(digest / LENGTH_UNIT);
    }
    return { count: count * (this.#widestMask + 1), meanBytes: bytes / Math.max(1, count) };
  }

  /** Whether a write of the key `bytes[start, end)` must be passed to `beginWrite`. */
  wantsWrite(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.#clearsMask) [this.#mask, this.#clearsMask] = [0, false];
    const hash = this.#hash(bytes, start, end);
    return (hash & this.#mask) === 0 || this.#isHot(hash);
  }

  /** @param value undefined for a delete */
  beginWrite(key: Uint8Array, value: Value): SampledKey | undefined {
    const hash = this.#hash(key, 0, key.length);
    let sampled = this.#keys.get(hash);
    if (sampled === undefined) {
      sampled = this.#add(key, []);
      sampled.digestCount = 0;
    } else if (compareKeys(sampled.key, key) !== 0) {
      // Another load generator may track this key under the same hash, so neither key is known now.
      sampled.pendingCount++;
      sampled.changedAt = ++this.time;
      return undefined;
    } else this.#overwriteCost += 1 + ((value?.length ?? 0) >> 10);
    if (sampled.changedAt <= this.#runStart) this.#writtenCount++;
    const isOnlyValue = sampled.pendingCount++ === 0 && !this.allowsStale;
    if (isOnlyValue) {
      sampled.digestCount = 0;
      sampled.isCopied = false;
    }
    if (isOnlyValue && value instanceof Uint8Array && this.#isHot(hash)) copyValue(sampled, value);
    else if (sampled.digestCount < DIGESTS_MAX)
      sampled.digests[sampled.digestCount++] = computeDigest(value);
    sampled.changedAt = ++this.time;
    sampled.useCount++;
    if (++this.#runWrites < WRITES_BEFORE_WIDENING) return sampled;
    const isCostly = this.#overwriteCost > OVERWRITE_COST_MAX && this.#mask < THRIFTY_MASK;
    if (this.#writtenCount > KEYS_MAX || (isCostly && this.#keys.size >= KEYS_MIN)) {
      this.#setHot(this.#findMostUsed());
      this.#applyMask(2 * this.#mask + 1);
    }
    return sampled;
  }

  /** Call when the write is acknowledged. */
  endWrite(sampled: SampledKey): void {
    sampled.pendingCount--;
    sampled.changedAt = ++this.time;
  }

  /** Like `endWrite`, but the write overlaps with those that begin within `reorderNs`. */
  endWriteLater(sampled: SampledKey, nowNs: number): void {
    this.#ending.push({ sampled, atNs: nowNs + this.reorderNs });
  }

  /** Ends the writes whose time has come. */
  advanceTo(nowNs: number): void {
    while (this.#ending.length > 0 && this.#ending[0]!.atNs <= nowNs)
      this.endWrite(this.#ending.shift()!.sampled);
  }

  /** Whether a read of the key `bytes[start, end)` should be passed to `checkRead`. */
  wantsRead(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    if (this.#readsToSkip-- > 0) return false;
    const hash = this.#hash(bytes, start, end);
    if (this.#readsToCount > 0) this.#countRead(hash);
    if ((hash & this.#mask) !== 0 && !this.#isHot(hash)) return false;
    if (!(this.#keys.has(hash) || this.#isAbsent(hash) || this.#isLearnable(hash))) return false;
    this.#readsToSkip = this.checkedCount < FIRST_READS ? 0 : READS_SKIPPED;
    return true;
  }

  /** Whether a scan of up to `limit` rows should be checked. Opening one costs about 16 rows. */
  wantsScan(limit: number): boolean {
    if (this.#scansToSkip-- > 0) return false;
    this.#scannedRows += Math.max(16, limit);
    this.#scansToSkip = this.#scannedRows < FIRST_SCANNED_ROWS ? 0 : READS_SKIPPED;
    return true;
  }

  /**
   * Evaluates the result of a read, if the right one is known.
   * @param subject the operation in a message, such as "a get"
   * @param startTime the value of `time` when the read began
   */
  checkRead(subject: string, key: Uint8Array, value: Value, startTime: number): void {
    const hash = this.#hash(key, 0, key.length);
    const sampled = this.#keys.get(hash);
    if (sampled === undefined && this.#isLearnable(hash)) {
      const { digests } = this.#add(key, [computeDigest(value)]);
      if (value !== undefined && !this.#beganEmpty) this.firstDigests.push(digests[0]!);
      return;
    }
    if (sampled === undefined ? !this.#isAbsent(hash) : compareKeys(sampled.key, key) !== 0) return;
    if (sampled !== undefined) sampled.useCount++;
    if (sampled !== undefined && !this.#isKnown(sampled, startTime)) return;
    const digest = computeDigest(value);
    const mayBeAbsent = this.allowsStale || sampled === undefined;
    if ((digest === ABSENT && mayBeAbsent) || (sampled !== undefined && mayHave(sampled, digest))) {
      this.checkedCount++;
      return;
    }
    const expected = sampled === undefined ? ABSENT : sampled.digests[sampled.digestCount - 1]!;
    this.#reject([hash, digest, `${subject} ${describeDifference(digest, expected)}`]);
  }

  /**
   * Returns the values of a response that `checkRead` must get. If reads are fresh, older siblings
   * may accompany the last write, and no value at all is a result too.
   */
  selectValues(
    key: Uint8Array,
    values: readonly Uint8Array[],
  ): readonly (Uint8Array | undefined)[] {
    if (this.allowsStale || values.length === 1) return values;
    const sampled = this.#keys.get(this.#hash(key, 0, key.length));
    return [values.find((value) => sampled && mayHave(sampled, computeDigest(value))) ?? values[0]];
  }

  /** Evaluates that a scan which began at `startTime` has passed this key without returning it. */
  checkOmission(sampled: SampledKey, startTime: number): void {
    const hash = this.#hash(sampled.key, 0, sampled.key.length);
    // A key that has left the sample may have been deleted since.
    if (this.#keys.get(hash) !== sampled || !this.#isKnown(sampled, startTime)) return;
    if (mayHave(sampled, ABSENT)) return;
    this.#reject([hash, ABSENT, "a scan left out a record in its range"]);
  }

  #reject(suspect: Suspect): void {
    if (this.#suspects === undefined) this.example ??= suspect[2];
    else if (this.#suspects.size < 4 * KEYS_MAX) this.#suspects.set(suspect[0], suspect);
  }

  /** @param digests empty if the key may have any value */
  #add(key: Uint8Array, digests: readonly number[]): SampledKey {
    const sampled = {
      key: new Uint8Array(key),
      digests: [...digests],
      digestCount: Math.min(digests.length || DIGESTS_MAX, DIGESTS_MAX),
      pendingCount: 0,
      changedAt: 0,
      useCount: 0,
      copy: undefined,
      isCopied: false,
    };
    this.#keys.set(this.#hash(key, 0, key.length), sampled);
    return sampled;
  }

  /**
   * The first read of a key says what later ones return, if the key is hot or others have filled
   * the store.
   */
  #isLearnable(hash: number): boolean {
    if (this.allowsStale || this.#isAbsent(hash)) return false;
    if (this.#isHot(hash)) return true;
    return !this.#beganEmpty && (hash & this.#mask) === 0 && this.#keys.size < KEYS_MAX / 2;
  }

  #isHot(hash: number): boolean {
    return this.#mayBeHot[hash >>> (32 - HOT_FILTER_BITS)] === 1 && this.#hot.has(hash);
  }

  #setHot(hashes: readonly number[]): void {
    this.#hot.clear();
    this.#mayBeHot.fill(0);
    for (const hash of hashes) this.#addHot(hash);
  }

  #addHot(hash: number): void {
    this.#hot.add(hash);
    this.#mayBeHot[hash >>> (32 - HOT_FILTER_BITS)] = 1;
  }

  #countRead(hash: number): void {
    this.#readsToCount--;
    // Otherwise a write of the key may already have been missed (I1).
    const isEveryWriteSeen = this.#clearsMask || this.#mask === 0;
    if (!isEveryWriteSeen || this.#hot.size >= HOT_KEYS_MAX) return;
    const count = (this.#readCounts.get(hash) ?? 0) + 1;
    this.#readCounts.set(hash, count);
    if (count === HOT_USES_MIN) this.#addHot(hash);
  }

  #findMostUsed(): number[] {
    return [...this.#keys]
      .filter(([, { useCount }]) => useCount >= HOT_USES_MIN)
      .sort(([, a], [, b]) => b.useCount - a.useCount)
      .slice(0, HOT_KEYS_MAX)
      .map(([hash]) => hash);
  }

  #isKnown({ digestCount, pendingCount, changedAt }: SampledKey, startTime: number): boolean {
    if (digestCount === DIGESTS_MAX) return false;
    return this.allowsStale ? this.#beganEmpty : pendingCount === 0 && changedAt <= startTime;
  }

  /** Whether a key that is not in the sample cannot exist (I2). */
  #isAbsent(hash: number): boolean {
    return this.#beganEmpty && (hash & this.#widestMask) === 0;
  }

  #applyMask(mask: number): void {
    this.#mask = mask;
    this.#widestMask |= mask;
    this.#overwriteCost = 0;
    this.#writtenCount = 0;
    this.#keys.forEach(({ changedAt }, hash) => {
      if ((hash & mask) !== 0 && !this.#isHot(hash)) this.#keys.delete(hash);
      else if (changedAt > this.#runStart) this.#writtenCount++;
    });
  }

  /** Every write pays for this hash, so it has one multiplication for four bytes. */
  #hash(bytes: Uint8Array, start: number, end: number): number {
    let hash = this.#salt ^ (end - start);
    let i = start;
    for (; i + 4 <= end; i += 4) {
      const word = bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24);
      hash = Math.imul(hash ^ (hash >>> 15) ^ word, 0x9e3779b1);
    }
    for (; i < end; i++) hash = Math.imul(hash ^ (hash >>> 15) ^ bytes[i]!, 0x9e3779b1);
    hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
    return hash ^ (hash >>> 15);
  }
}

function copyValue(sampled: SampledKey, value: Uint8Array): void {
  if (sampled.copy?.length === value.length) {
    sampled.copy.set(value);
    sampled.isCopied = true;
    sampled.digests[0] = ABSENT;
  } else {
    // Values of changing length get a checksum, since each copy would allocate.
    sampled.copy ??= new Uint8Array(value.length);
    sampled.digests[0] = computeDigest(value);
  }
  sampled.digestCount = 1;
}

function readDigests(sampled: SampledKey): readonly number[] {
  if (sampled.isCopied) sampled.digests[0] = computeDigest(sampled.copy);
  sampled.isCopied = false;
  return sampled.digests;
}

function saveKey(sampled: SampledKey): [string, number[]] {
  const { key, digestCount, pendingCount } = sampled;
  const digests = readDigests(sampled);
  const isKnown = pendingCount === 0 && digestCount < DIGESTS_MAX;
  return [Buffer.from(key).toString("base64"), isKnown ? digests.slice(0, digestCount) : []];
}

function mayHave(sampled: SampledKey, digest: number): boolean {
  const index = readDigests(sampled).indexOf(digest);
  return index >= 0 && index < sampled.digestCount;
}

/** Like `Buffer.compare`, whose call into native code takes longer than comparing a short key. */
export function compareKeys(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) if (a[i] !== b[i]) return a[i]! - b[i]!;
  return a.length - b.length;
}

export function describeDifference(digest: number, expected: number): string {
  if (Number.isNaN(digest)) return "returned something other than a Uint8Array or undefined";
  const [length, expectedLength] = [digest, expected].map((each) => Math.floor(each / LENGTH_UNIT));
  if (digest === ABSENT) return `found nothing instead of ${expectedLength} bytes`;
  if (expected === ABSENT) return `returned ${length} bytes for a key that does not exist`;
  if (length !== expectedLength) return `returned ${length} bytes instead of ${expectedLength}`;
  return `returned ${length} bytes with other contents than were last written`;
}

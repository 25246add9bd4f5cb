// Shows the sampled calls of native clients to the check of results, in the order in which they
// began and ended.
//
// A client takes a tick from a shared counter before and after each sampled call, so the ticks
// order the calls of all threads without a gap. A result arrives later than its first tick, and
// everything from that tick on waits for it.
//
// Operations are selected when they are drawn, which is before the earlier ones are replayed. The
// sample only shrinks meanwhile, so no write that it needs is missed.
//
// Values are kept as checksums, since the garbage of copies would count as the engine's memory.

import { WriteBatch } from "../../../engines/batch.ts";
import type { ScanChunk } from "../../../engines/engine.ts";
import type { Workload } from "../../../workloads/workload.ts";
import { beginBatch } from "../checks/batch-writes.ts";
import type { CheckedEngine } from "../checks/checked-engine.ts";
import { DigestedValue, FIRST_READS, type KeySample, READS_SKIPPED } from "../checks/key-sample.ts";
import type { NativeOperation } from "./operation-queue.ts";
import { ACTION_MASK, Action, ResultWord, ValueEnd, WRITE_WORDS } from "./protocol.ts";
import { decodeScan } from "./range-scans.ts";
import type { ResultDetails, ResultLane } from "./result-lane.ts";
import { TickQueue } from "./tick-queue.ts";

type Step = () => void;
const NOTHING: Step = () => {};

/** The steps at the beginning and at the end of a call. */
interface CallSteps {
  readonly begin: Step;
  readonly end: Step;
}
const NO_STEPS: CallSteps = { begin: NOTHING, end: NOTHING };

/** A benchmark with a concurrent writer has two loops, whose calls must have one order. */
const replays = new WeakMap<CheckedEngine, SampleReplay>();

export class SampleReplay {
  /** The counter of the ticks. A small array would be on V8's heap, and could move. */
  readonly ticks = new Uint8Array(new ArrayBuffer(128));
  readonly #engine: CheckedEngine;
  readonly #sample: KeySample;
  readonly #steps = new TickQueue<Step>();
  #selectedReads = 0;
  #readsToSkip = 0;

  static of(engine: CheckedEngine): SampleReplay {
    return replays.getOrInsertComputed(engine, () => new SampleReplay(engine));
  }

  private constructor(engine: CheckedEngine) {
    this.#engine = engine;
    this.#sample = engine.sample;
  }

  /** Whether the result of this operation must be passed to `add`. */
  wants({ tag, key, value, argument }: NativeOperation): boolean {
    const action = tag & ACTION_MASK;
    if (action === Action.scan) return this.#engine.wantsScan(decodeScan(key, value, argument));
    if (action !== Action.get) return this.#sample.wantsWrite(key, 0, key.length);
    return this.#wantsRead(key);
  }

  /**
   * Returns a copy of the writes of a batch that `addBatch` must get; undefined if there are none.
   *
   * @param words the offsets of the batch
   */
  selectWrites({ value: bytes, argument }: NativeOperation, words: Uint32Array) {
    let selected: WriteBatch | undefined;
    for (let at = 0; at < WRITE_WORDS * argument; at += WRITE_WORDS) {
      const keyEnd = words[at + 1]!;
      if (!this.#sample.wantsWrite(bytes, words[at]!, keyEnd)) continue;
      const key = bytes.subarray(words[at]!, keyEnd);
      const valueEnd = words[at + 2]!;
      selected ??= new WriteBatch();
      if (valueEnd === ValueEnd.delete) selected.delete(key);
      else selected.put(key, bytes.subarray(keyEnd, valueEnd));
    }
    return selected;
  }

  /**
   * Marks the keys of a multi-get whose values are checked. Returns whether its result must be
   * passed to `addMultiGet`.
   *
   * @param words the offsets of the keys
   */
  markReads({ value: bytes, argument }: NativeOperation, words: Uint32Array): boolean {
    const engine = this.#engine;
    engine.getManyKeysMax = Math.max(engine.getManyKeysMax, argument);
    let isSampled = false;
    for (let at = 0; at < WRITE_WORDS * argument; at += WRITE_WORDS) {
      const isWanted = this.#wantsRead(bytes, words[at]!, words[at + 1]!);
      words[at + 2] = isWanted ? ValueEnd.returned : ValueEnd.delete;
      isSampled ||= isWanted;
    }
    return isSampled;
  }

  #wantsRead(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    if (this.#readsToSkip-- > 0 || !this.#sample.wantsRead(bytes, start, end)) return false;
    // The sample reduces its share only once it has seen the results.
    const isAhead = ++this.#selectedReads > FIRST_READS && this.#sample.checkedCount < FIRST_READS;
    this.#readsToSkip = isAhead ? READS_SKIPPED : 0;
    return true;
  }

  add(lane: ResultLane, at: number, workload: Workload): void {
    const { words } = lane;
    const details = lane.getDetails(at);
    const action = words[at + ResultWord.tag]! & ACTION_MASK;
    const hasFailed = words[at + ResultWord.status]! < -1;
    const readBytes = words[at + ResultWord.readBytes]!;
    const key = copyKey(details.key);
    // A response may be cut off, or replaced by a message.
    const isIntact = !hasFailed && details.response.length === readBytes - key.length;
    const found = isIntact ? details.response : undefined;
    let reading = NO_STEPS;
    if (action === Action.scan && !hasFailed) {
      reading = this.#planScan(key, details, words[at + ResultWord.rows]!);
    } else if (isIntact || (!hasFailed && readBytes < 0)) {
      const isChecked = action === Action.merge ? this.#wantsRead(key) : action === Action.get;
      if (isChecked) reading = this.#planRead(key, found && new DigestedValue(found));
    }
    let writing = NO_STEPS;
    if (words[at + ResultWord.writtenBytes]! >= 0 && this.#sample.wantsWrite(key, 0, key.length)) {
      const { argument: field, value } = details;
      const isMerged = action === Action.merge && field >= 0;
      const written = isMerged && found ? workload.mergeField(found, field, value) : value;
      const digested = action === Action.delete ? undefined : new DigestedValue(written);
      writing = this.#planWrite(key, digested, isMerged ? isIntact : !hasFailed);
    }
    const ticks = at + ResultWord.ticks;
    const isWrite = action === Action.put || action === Action.delete;
    this.#steps.set(words[ticks]!, isWrite ? writing.begin : reading.begin);
    this.#steps.set(
      words[ticks + 2]!,
      isWrite || action === Action.merge ? writing.end : reading.end,
    );
    if (action !== Action.merge) return;
    this.#steps.set(words[ticks + 1]!, () => {
      reading.end();
      writing.begin();
    });
  }

  /** @param writes the result of `selectWrites` */
  addBatch({ words }: ResultLane, at: number, writes: WriteBatch): void {
    const sample = this.#sample;
    const hasFailed = words[at + ResultWord.status]! < -1;
    let begun: ReturnType<typeof beginBatch>;
    this.#steps.set(words[at + ResultWord.ticks]!, () => {
      begun = beginBatch(sample, writes);
    });
    // A failed batch may still apply, so its writes never end.
    this.#steps.set(words[at + ResultWord.ticks + 2]!, () => {
      if (!hasFailed) for (const each of begun ?? []) sample.endWrite(each);
    });
  }

  addMultiGet(lane: ResultLane, at: number): void {
    const { words } = lane;
    const sample = this.#sample;
    const hasFailed = words[at + ResultWord.status]! < -1;
    const reads = hasFailed ? [] : copyMarkedReads(lane.getDetails(at));
    let startTime = 0;
    this.#steps.set(words[at + ResultWord.ticks]!, () => {
      startTime = sample.time;
    });
    this.#steps.set(words[at + ResultWord.ticks + 2]!, () => {
      for (const { key, value } of reads) sample.checkRead("a getMany", key, value, startTime);
    });
  }

  /** Replays the calls up to the first one whose result is missing. */
  advance(): void {
    for (let step = this.#steps.take(); step !== undefined; step = this.#steps.take()) step();
  }

  #planRead(key: Uint8Array, value: DigestedValue | undefined): CallSteps {
    const sample = this.#sample;
    let startTime = 0;
    const begin = () => {
      startTime = sample.time;
    };
    return { begin, end: () => sample.checkRead("a get", key, value, startTime) };
  }

  /** A write whose effect is not known never ends, after which its key may have any value. */
  #planWrite(key: Uint8Array, value: DigestedValue | undefined, isKnown: boolean): CallSteps {
    const sample = this.#sample;
    let sampled: ReturnType<KeySample["beginWrite"]>;
    const begin = () => {
      if (sample.wantsWrite(key, 0, key.length)) sampled = sample.beginWrite(key, value);
    };
    const end = () => {
      if (sampled !== undefined && isKnown) sample.endWrite(sampled);
    };
    return { begin, end };
  }

  #planScan(gte: Uint8Array, details: ResultDetails, rows: number): CallSteps {
    const chunk = copyChunk(details);
    const options = decodeScan(gte, Buffer.from(details.value), details.argument);
    let check: ReturnType<CheckedEngine["beginScanCheck"]>;
    const begin = () => {
      check = this.#engine.beginScanCheck(options);
    };
    const end = () => {
      if (chunk.count > 0) check.addChunk(chunk);
      if (chunk.count === rows) check.addChunk(undefined);
    };
    return { begin, end };
  }
}

/** Returns the records of a chunk (`rb_next` in ringbench_driver.h) that were not cut off. */
export function copyChunk({ response, chunkRows }: ResultDetails): ScanChunk {
  const bytes = response.slice();
  const offsets = new Uint32Array(bytes.buffer, 0, bytes.length >> 2);
  let count = 0;
  while (count < chunkRows && (offsets[2 * count + 2] ?? bytes.length + 1) <= bytes.length) count++;
  return {
    count,
    key: (i) => bytes.subarray(offsets[2 * i], offsets[2 * i + 1]),
    value: (i) => bytes.subarray(offsets[2 * i + 1], offsets[2 * i + 2]),
  };
}

/** Returns the marked keys of a multi-get, as far as its response has their values. */
function copyMarkedReads({ key: offsets, value: keys, argument, response }: ResultDetails) {
  const words = new Uint32Array(offsets.buffer, offsets.byteOffset, WRITE_WORDS * argument);
  const view = new DataView(response.buffer, response.byteOffset, response.length);
  const reads: { readonly key: Uint8Array; readonly value: DigestedValue | undefined }[] = [];
  for (let at = 0, end = 0; at < words.length && end < response.length; at += WRITE_WORDS) {
    if (words[at + 2] !== ValueEnd.returned) continue;
    const length = view.getInt32(end, true);
    const start = end + 4;
    end = start + Math.max(0, length);
    const key = copyKey(keys.subarray(words[at]!, words[at + 1]!));
    reads.push({
      key,
      value: length < 0 ? undefined : new DigestedValue(response.subarray(start, end)),
    });
  }
  return reads;
}

/** V8 keeps a short array on its heap, whereas dead Buffers would count as the engine's. */
function copyKey(key: Uint8Array): Uint8Array {
  const copy = new Uint8Array(key.length);
  copy.set(key);
  return copy;
}

// A minimal closed loop of gets and puts on a cluster, in real or virtual time. It warms nodes up
// and calibrates their costs, neither of which is a benchmark with a row.

import type { Clock } from "../../../engines/storage/machine.ts";
import { Histogram } from "../../../reports/hdr/histogram.ts";
import { Random } from "../../../workloads/random.ts";
import type { StoreClient } from "../../measure/store-client.ts";
import { awaitAll } from "../../system/await-all.ts";

export interface PlainLoad {
  readonly clients: number;
  /** The fraction of the operations that are reads, 0 to 1. */
  readonly readFraction: number;
  readonly valueBytes: number;
}

interface PlainLoadOptions extends PlainLoad {
  readonly clock: Clock;
  /** The load ends at the first of these limits. */
  readonly operationsMax: number;
  readonly durationMsMax: number;
  readonly signal?: AbortSignal | undefined;
  /** The keys of `writeRecords`, which all clients share. Default: each has a key of its own. */
  readonly records?: readonly Uint8Array[];
  /** Awaited before each request. Its time counts as latency. */
  readonly pause?: () => Promise<void>;
}

export interface PlainLoadOutcome {
  readonly operations: number;
  readonly opsPerSec: number;
  readonly p50Ns: number;
  readonly p99Ns: number;
}

/** This is the default of `quorum`. Nodes need less CPU time if they serve only a few records. */
const RECORDS = 1000;
const WRITERS = 50;

function createValue(random: Random, valueBytes: number): Uint8Array {
  return Uint8Array.from({ length: valueBytes }, () => random.nextBelow(256));
}

/** Writes records to a keyspace without siblings, and resolves to their keys. */
export async function writeRecords(
  client: Pick<StoreClient, "put">,
  valueBytes: number,
): Promise<Uint8Array[]> {
  const random = new Random(1);
  const value = createValue(random, valueBytes);
  const keys = Array.from({ length: RECORDS }, (_, i) => {
    return Buffer.from(`user-${valueBytes}-${random.nextBelow(1e9)}-${i}`);
  });
  for (let i = 0; i < RECORDS; i += WRITERS)
    await awaitAll(keys.slice(i, i + WRITERS).map((key) => client.put(key, value)));
  return keys;
}

/** A client ends at its first error, with which the load rejects when all have ended. */
export async function runPlainLoad(
  client: Pick<StoreClient, "get" | "put" | "wantsContext">,
  options: PlainLoadOptions,
): Promise<PlainLoadOutcome> {
  const { clock, clients, readFraction, valueBytes, operationsMax, durationMsMax } = options;
  const random = new Random(1);
  const value = createValue(random, valueBytes);
  const keys = Array.from({ length: clients }, (_, i) => Buffer.from(`key-${valueBytes}-${i}`));
  // With siblings, a write without the context of a read would add a version each time.
  const write = async (key: Uint8Array) => {
    const found = client.wantsContext ? await client.get(key) : undefined;
    await client.put(key, value, found?.context);
  };
  const { records } = options;
  if (records === undefined) await awaitAll(keys.map(write));
  const latencies = new Histogram();
  const startNs = clock.now();
  const isOver = (nowNs: number) =>
    latencies.totalCount >= operationsMax ||
    nowNs - startNs >= durationMsMax * 1e6 ||
    options.signal?.aborted === true;
  let busyNs = 0;
  const runClient = async (ownKey: Uint8Array) => {
    let sentNs = startNs;
    do {
      if (options.pause !== undefined) await options.pause();
      const key = records?.[random.nextBelow(records.length)] ?? ownKey;
      await (random.nextDouble() < readFraction ? client.get(key) : write(key));
      const doneNs = clock.now();
      latencies.record(Math.round(doneNs - sentNs));
      sentNs = doneNs;
    } while (!isOver(sentNs));
    busyNs += sentNs - startNs;
  };
  await awaitAll(keys.map(runClient));
  const [p50Ns, p99Ns] = latencies.valuesAtPercentiles([50, 99]) as [number, number];
  const operations = latencies.totalCount;
  return { operations, opsPerSec: (1e9 * operations * clients) / busyNs, p50Ns, p99Ns };
}

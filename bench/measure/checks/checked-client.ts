// Checks the responses of a cluster or a database against a sample of its keys. Unless the sample
// requires fresh reads, only a value that was never written to its key, and a malformed scan, are
// wrong.

import { systemClock } from "../../../engines/storage/machine.ts";
import type { Found, StoreClient } from "../store-client.ts";
import { observe } from "./checked-engine.ts";
import type { KeySample, SampledKey } from "./key-sample.ts";
import { ScanCheck } from "./scan-check.ts";

export function createCheckedClient(client: StoreClient, sample: KeySample): StoreClient {
  // A write that never ends leaves the value of its key unknown.
  const beginWrite = (key: Uint8Array, value: Uint8Array | undefined) => {
    if (!sample.wantsWrite(key, 0, key.length)) return undefined;
    sample.advanceTo(systemClock.now());
    return sample.beginWrite(key, value);
  };
  const endWrite = (sampled: SampledKey | undefined, response: Promise<Found>): Promise<Found> => {
    if (sampled === undefined) return response;
    if (sample.allowsStale) sample.endWrite(sampled);
    // The first attempt of a retried write may still apply.
    else
      observe(
        response,
        ({ attempts }) => attempts === 1 && sample.endWriteLater(sampled, systemClock.now()),
      );
    return response;
  };
  return {
    wantsContext: client.wantsContext,
    expires: client.expires === true,
    getFromAll: client.getFromAll.bind(client),
    codeOf: client.codeOf.bind(client),
    isFatal: client.isFatal.bind(client),
    put: (key, value, ...rest) => endWrite(beginWrite(key, value), client.put(key, value, ...rest)),
    delete(key, context) {
      if (sample.allowsStale) return client.delete(key, context);
      const sampled = beginWrite(key, undefined);
      // The siblings that the context lacks survive a delete.
      return endWrite(client.wantsContext ? undefined : sampled, client.delete(key, context));
    },
    ...(client.compareAndSet && {
      compareAndSet(key, old, value, ...rest) {
        const sampled = beginWrite(key, value);
        if (sampled && sample.allowsStale) sample.endWrite(sampled);
        return client.compareAndSet!(key, old, value, ...rest);
      },
    }),
    get: (key) => (sample.wantsRead(key) ? getChecked(client, sample, key) : client.get(key)),
    scan(gte, limit) {
      if (!sample.wantsScan(limit)) return client.scan(gte, limit);
      sample.advanceTo(systemClock.now());
      const check = new ScanCheck(sample, [], { gte, limit });
      return observe(client.scan(gte, limit), ({ entries }) => {
        const key = (i: number) => entries[i]!.key;
        const value = (i: number) => {
          const { values } = entries[i]!;
          return (sample.selectValues(key(i), values)[0] ?? values[0])!;
        };
        check.addChunk({ count: entries.length, key, value });
      });
    },
  };
}

export function getChecked(
  client: StoreClient,
  sample: KeySample,
  key: Uint8Array,
): Promise<Found> {
  sample.advanceTo(systemClock.now());
  const { time } = sample;
  return observe(client.get(key), ({ values }) => {
    for (const value of sample.selectValues(key, values))
      sample.checkRead("a get", key, value, time);
  });
}

// More data than the disk has room for: `choose` measures less, in the same ratio to the memory, or
// refuses before anything is loaded.

import os from "node:os";
import type { Scale } from "../../../reports/model/choice.ts";
import { DISK_COPIES, existingFolder, freeDiskBytes } from "../../run/capacity.ts";
import { hasControlGroups } from "../../system/memory-group.ts";
import { megabytes } from "../../system/quantity.ts";
import { UsageError } from "../../system/usage.ts";
import type { Wish } from "./requirements.ts";
import type { ComparedWorkload } from "./trials.ts";

/** Memory of an engine, and the part of it that is for its caches. */
interface MemoryBound {
  readonly memoryBytes: number;
  readonly cacheBytes: number;
}

/** The parts of a question that decide how much room it takes. */
export interface Sized {
  readonly workload: ComparedWorkload;
  readonly run: { readonly cacheBytes: number };
  readonly servers: readonly unknown[];
  readonly dataBytes: number;
  /** The answer is for the first bound; the others, from large to small, are for the curve. */
  readonly bounds: readonly MemoryBound[];
  readonly wishes: readonly Wish[];
  readonly dataParent: string;
  /** Present if the other fields are those of a smaller store than was asked for. */
  readonly scale?: Scale;
}

/** The data of which so many stores fit. */
function fittingBytes({ dataParent }: Sized, stores: number): number {
  return freeDiskBytes(dataParent) / stores / DISK_COPIES;
}

/** Throws UsageError with what would fit. @param isTrial whether the stores are of `--try` */
export function checkDisk(asked: Sized, stores: number, isTrial = false): void {
  const { dataBytes, bounds, dataParent, scale } = asked;
  const fits = fittingBytes(asked, stores);
  if (dataBytes <= fits) return;
  const all = isTrial
    ? `${stores} stores need`
    : `${stores === 1 ? "one engine needs" : `${stores} engines need`}`;
  const profiles = Math.floor((fits * stores) / dataBytes) - 1;
  const flag = scale === undefined ? "--data" : "--scale-to";
  const cures = [
    `${flag} ${megabytes(fits)} would fit`,
    ...(isTrial && profiles > 0 ? [`${profiles} of the profiles would: see --profiles`] : []),
    ...(scale !== undefined || whyNotScaled(asked) !== undefined
      ? []
      : [`--scale-to ${megabytes(fits)} measures that much for all of it`]),
    ...(bounds.length === 0 && hasControlGroups()
      ? ["with --memory, a part of it can stand for all"]
      : []),
  ];
  throw new UsageError(
    `${flag}: ${all} ${megabytes(dataBytes * stores * DISK_COPIES)} with room for compactions, ` +
      `and ${existingFolder(dataParent)} has ${megabytes(freeDiskBytes(dataParent))}: ` +
      cures.join("; "),
  );
}

/** The part of the free disk and of the memory that a scaled question takes. */
const ROOM_SHARE = 0.8;

/** Scales a question down if the disk has no room for so many stores of it, and it can be. */
export function withinDisk<T extends Sized>(asked: T, stores: number): T {
  const { dataBytes, bounds, scale } = asked;
  const ofDisk = fittingBytes(asked, stores);
  if (dataBytes <= ofDisk || scale !== undefined || whyNotScaled(asked) !== undefined) return asked;
  const ofMemory = (dataBytes * os.totalmem()) / stores / bounds[0]!.memoryBytes;
  const megabyte = 2 ** 20;
  const fits = megabyte * Math.floor((ROOM_SHARE * Math.min(ofDisk, ofMemory)) / megabyte);
  return fits === 0 ? asked : scaledTo(asked, fits);
}

/** The question with less data, and as much less memory and cache. Throws UsageError. */
export function scaledTo<T extends Sized>(asked: T, dataBytes: number): T {
  const why = whyNotScaled(asked);
  if (why !== undefined) throw new UsageError(`--scale-to ${why}`);
  if (dataBytes >= asked.dataBytes) return asked;
  const less = (amount: number) => Math.ceil((amount * dataBytes) / asked.dataBytes);
  const bounds = asked.bounds.map(({ memoryBytes, cacheBytes }) => {
    return { memoryBytes: less(memoryBytes), cacheBytes: less(cacheBytes) };
  });
  return {
    ...asked,
    dataBytes,
    bounds,
    workload: { ...asked.workload, records: less(asked.workload.records) },
    run: { ...asked.run, cacheBytes: bounds[0]!.cacheBytes },
    scale: {
      asked: { dataBytes: asked.dataBytes, ...asked.bounds[0]! },
      measured: { dataBytes, ...bounds[0]! },
    },
  };
}

function whyNotScaled({ bounds, workload, servers, wishes }: Sized): string | undefined {
  if (bounds.length === 0) return "keeps the ratio of data to memory: add --memory";
  if (workload.trace !== undefined) return "cannot shorten a trace: leave one of them out";
  if (servers.length > 0) return "cannot shrink the memory of a database: leave --store out";
  const sized = wishes.find(({ growsWithData }) => growsWithData);
  return sized && `cannot judge "${sized.text}" by a smaller store: leave that out of --need`;
}

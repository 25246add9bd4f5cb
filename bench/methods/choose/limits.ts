// Handles data sets that do not fit on the disk: `choose` either scales the data and the memory
// limit down by the same ratio, or fails before anything is loaded.

import os from "node:os";
import type { Scale } from "../../../reports/model/choice.ts";
import { DISK_COPIES, existingFolder, freeDiskBytes } from "../../run/capacity.ts";
import { hasControlGroups } from "../../system/memory-group.ts";
import { megabytes } from "../../system/quantity.ts";
import { UsageError } from "../../system/usage.ts";
import type { Wish } from "./requirements.ts";
import type { ComparedWorkload } from "./trials.ts";

/** An engine's memory limit, and the portion of it that is used for caches. */
interface MemoryBound {
  readonly memoryBytes: number;
  readonly cacheBytes: number;
}

/** The fields of a question that determine how much disk space and memory it requires. */
export interface Sized {
  readonly workload: ComparedWorkload;
  readonly run: { readonly cacheBytes: number };
  readonly servers: readonly unknown[];
  readonly dataBytes: number;
  /** The answer applies to the first limit. The rest, in descending order, form the curve. */
  readonly bounds: readonly MemoryBound[];
  readonly wishes: readonly Wish[];
  readonly dataParent: string;
  /** Present if the question was scaled down; the other fields then describe the smaller store. */
  readonly scale?: Scale;
}

/** Returns the largest data size for which the given number of stores fit on the disk. */
function fittingBytes({ dataParent }: Sized, stores: number): number {
  return freeDiskBytes(dataParent) / stores / DISK_COPIES;
}

/**
 * Throws UsageError, with suggestions, if the stores do not fit on the disk.
 *
 * @param isTrial whether the stores are for the profiles of `--try`
 */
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
    ...(isTrial && profiles > 0 ? [`${profiles} of the profiles would fit (see --profiles)`] : []),
    ...(scale !== undefined || whyNotScaled(asked) !== undefined
      ? []
      : [`--scale-to ${megabytes(fits)} would measure a scaled-down store instead`]),
    ...(bounds.length === 0 && hasControlGroups()
      ? ["with --memory, a scaled-down store can be measured instead"]
      : []),
  ];
  throw new UsageError(
    `${flag}: ${all} ${megabytes(dataBytes * stores * DISK_COPIES)} including space for ` +
      `compactions, but ${existingFolder(dataParent)} has ` +
      `${megabytes(freeDiskBytes(dataParent))} free: ${cures.join("; ")}` +
      cures.join("; "),
  );
}

/** The fraction of the free disk space and of the memory that a scaled-down question may use. */
const ROOM_SHARE = 0.8;

/** Scales a question down if its stores do not fit on the disk and scaling is possible. */
export function withinDisk<T extends Sized>(asked: T, stores: number): T {
  const { dataBytes, bounds, scale } = asked;
  const ofDisk = fittingBytes(asked, stores);
  if (dataBytes <= ofDisk || scale !== undefined || whyNotScaled(asked) !== undefined) return asked;
  const ofMemory = (dataBytes * os.totalmem()) / stores / bounds[0]!.memoryBytes;
  const megabyte = 2 ** 20;
  const fits = megabyte * Math.floor((ROOM_SHARE * Math.min(ofDisk, ofMemory)) / megabyte);
  return fits === 0 ? asked : scaledTo(asked, fits);
}

/** Scales the data, the memory limits and the caches down by the same ratio. Throws UsageError. */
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
  if (bounds.length === 0) return "preserves the ratio of data to memory, so it requires --memory";
  if (workload.trace !== undefined) return "cannot shorten a trace; remove --scale-to or --trace";
  if (servers.length > 0) return "cannot reduce the memory of an external database; remove --store";
  const sized = wishes.find(({ growsWithData }) => growsWithData);
  return sized && `cannot check "${sized.text}" on a smaller store; remove that limit from --need`;
}

// Handles data sets that do not fit on the disk: `choose` either scales the data and the memory
// limit down by the same ratio, or fails before anything is loaded.

import { formatMegabytes } from "../../../../engines/quantity.ts";
import { formatBytes } from "../../../../reports/format.ts";
import type { Scale } from "../../../../reports/model/choice.ts";
import { computeDiskCapacityBytes, DISK_SPACE_FACTOR } from "../../../run/stores/capacity.ts";
import { checkFreeSpace } from "../../../run/stores/disk-space.ts";
import { readJobMemory } from "../../../system/process/job-memory.ts";
import { hasControlGroups } from "../../../system/process/memory-group.ts";
import { UsageError } from "../../../system/usage.ts";
import type { Requirement } from "../choice/requirements.ts";
import type { ComparedWorkload } from "./experiment.ts";

/** An engine's memory limit, and the portion of it that is used for caches. */
interface MemoryBound {
  readonly memoryBytes: number;
  readonly cacheBytes: number;
}

/**
 * The fields that determine the required disk space and memory of a question, which is one
 * combination of the settings of `choose`.
 */
export interface SizedQuestion {
  readonly workload: ComparedWorkload;
  readonly run: { readonly cacheBytes: number };
  readonly servers: readonly unknown[];
  readonly dataBytes: number;
  /**
   * The memory limits. The recommendation applies to the first. The rest, in descending order, are
   * measured for the curve of throughput over memory.
   */
  readonly bounds: readonly MemoryBound[];
  readonly requirements: readonly Requirement[];
  readonly dataParent: string;
  /** Present if the question was scaled down; the other fields then describe the smaller store. */
  readonly scale?: Scale;
}

/** Returns the largest data size for which the given number of stores fit on the disk. */
function computeMaxDataBytes({ dataParent }: SizedQuestion, stores: number): number {
  return computeDiskCapacityBytes(dataParent) / stores;
}

/**
 * Throws UsageError, with suggestions, if the stores do not fit on the disk.
 *
 * @param isTuning whether the stores are for the profiles of `--try`
 */
export function checkDisk(question: SizedQuestion, stores: number, isTuning = false): void {
  const { dataBytes, bounds, dataParent, scale } = question;
  const maxDataBytes = computeMaxDataBytes(question, stores);
  if (stores === 0) return;
  const subject = isTuning
    ? `${stores} stores need`
    : `${stores === 1 ? "one engine needs" : `${stores} engines need`}`;
  const profiles = Math.floor((maxDataBytes * stores) / dataBytes) - 1;
  const flag = scale === undefined ? "--data" : "--scale-to";
  const suggestions = [
    `${flag} ${formatMegabytes(maxDataBytes)} would fit`,
    ...(isTuning && profiles > 0
      ? [`${profiles} of the tuning profiles would fit on the disk (see --profiles)`]
      : []),
    ...(scale !== undefined || findScalingObstacle(question) !== undefined
      ? []
      : [`--scale-to ${formatMegabytes(maxDataBytes)} would measure a scaled-down store instead`]),
    ...(bounds.length === 0 && hasControlGroups()
      ? ["with --memory, a scaled-down store can be measured instead"]
      : []),
  ];
  const neededBytes = dataBytes * stores * DISK_SPACE_FACTOR;
  const need = `${flag}: ${subject} ${formatBytes(neededBytes)} including space for compactions`;
  checkFreeSpace(dataParent, neededBytes, need, suggestions);
}

/** The fraction of the free disk space and of the memory that a scaled-down question may use. */
const CAPACITY_FRACTION = 0.8;

/** Scales a question down if its stores do not fit on the disk and scaling is possible. */
export function scaleToFitDisk<T extends SizedQuestion>(question: T, stores: number): T {
  const { dataBytes, bounds, scale } = question;
  const diskLimitBytes = computeMaxDataBytes(question, stores);
  if (
    dataBytes <= diskLimitBytes ||
    scale !== undefined ||
    findScalingObstacle(question) !== undefined
  )
    return question;
  const { usableBytes } = readJobMemory();
  const memoryLimitBytes = (dataBytes * usableBytes) / stores / bounds[0]!.memoryBytes;
  const megabyte = 2 ** 20;
  const maxDataBytes =
    megabyte *
    Math.floor((CAPACITY_FRACTION * Math.min(diskLimitBytes, memoryLimitBytes)) / megabyte);
  return maxDataBytes === 0 ? question : scaleQuestion(question, maxDataBytes);
}

/** Scales the data, the memory limits and the caches down by the same ratio. Throws UsageError. */
export function scaleQuestion<T extends SizedQuestion>(question: T, dataBytes: number): T {
  const obstacle = findScalingObstacle(question);
  if (obstacle !== undefined) throw new UsageError(`--scale-to ${obstacle}`);
  if (dataBytes >= question.dataBytes) return question;
  const scaleDown = (amount: number) => Math.ceil((amount * dataBytes) / question.dataBytes);
  const bounds = question.bounds.map(({ memoryBytes, cacheBytes }) => {
    return { memoryBytes: scaleDown(memoryBytes), cacheBytes: scaleDown(cacheBytes) };
  });
  return {
    ...question,
    dataBytes,
    bounds,
    workload: { ...question.workload, records: scaleDown(question.workload.records) },
    run: { ...question.run, cacheBytes: bounds[0]!.cacheBytes },
    scale: {
      asked: { dataBytes: question.dataBytes, ...question.bounds[0]! },
      measured: { dataBytes, ...bounds[0]! },
    },
  };
}

function findScalingObstacle({
  bounds,
  workload,
  servers,
  requirements,
}: SizedQuestion): string | undefined {
  if (bounds.length === 0) return "preserves the ratio of data to memory, so it requires --memory";
  if (workload.trace !== undefined) return "cannot shorten a trace; remove --scale-to";
  if (servers.length > 0) return "cannot reduce the memory of an external database; remove --store";
  const sizeDependent = requirements.find(({ growsWithData }) => growsWithData);
  return (
    sizeDependent &&
    `cannot check "${sizeDependent.text}" on a smaller store; remove that limit from --need`
  );
}

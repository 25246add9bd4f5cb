// Features that a workload may require of a store beyond reads, writes, deletes and scans.

import type { Workload } from "../../workloads/workload.ts";
import { StoreError } from "../system/store-error.ts";
import type { StoreClient } from "./store-client.ts";

export interface WorkloadRequirements {
  /**
   * Whether an update that follows a read must be a compare-and-set against the value that was
   * read.
   */
  readonly comparesAndSets: boolean;
  /** Time to live of each record in seconds; 0 if records never expire. */
  readonly expireSeconds: number;
}

export function getWorkloadRequirements({
  properties,
}: Pick<Workload, "properties">): WorkloadRequirements {
  return {
    comparesAndSets: properties["ringbench.compareandset"] === "true",
    expireSeconds: Number(properties["ringbench.expireseconds"] ?? 0),
  };
}

/** The optional features that a store supports. */
export interface StoreFeatures {
  readonly comparesAndSets: boolean;
  readonly expires: boolean;
}

interface UnmetRequirement {
  /** The workload property that requires the feature. */
  readonly property: string;
  /** Why the store cannot run the workload, and what to do about it. */
  readonly reason: string;
}

/**
 * Returns the first required feature that the store does not support, or undefined if it supports
 * all.
 */
export function findUnmetRequirement(
  { comparesAndSets, expireSeconds }: WorkloadRequirements,
  features: StoreFeatures,
) {
  if (comparesAndSets && !features.comparesAndSets) {
    const alternatives =
      "Redis, etcd, PostgreSQL, Cassandra with writes at LWT, or a linearizable keyspace";
    return createUnmetRequirement(
      "ringbench.compareandset",
      "it does not support compare-and-set",
      alternatives,
    );
  }
  if (expireSeconds > 0 && !features.expires) {
    const alternatives = "Redis, etcd or Cassandra";
    return createUnmetRequirement(
      "ringbench.expireseconds",
      "it does not support expiring records",
      alternatives,
    );
  }
  return undefined;
}

function createUnmetRequirement(
  property: string,
  problem: string,
  alternatives: string,
): UnmetRequirement {
  return { property, reason: `${problem}: remove ${property}, or use ${alternatives}` };
}

export function getStoreFeatures({ compareAndSet, expires = false }: StoreClient): StoreFeatures {
  return { comparesAndSets: compareAndSet !== undefined, expires };
}

/**
 * Returns the workload's requirements. Throws STORE_UNSUPPORTED if the store does not meet them,
 * before anything is written.
 */
export function checkWorkloadRequirements(
  workload: Pick<Workload, "name" | "properties">,
  features: StoreFeatures,
): WorkloadRequirements {
  const requirements = getWorkloadRequirements(workload);
  const unmet = findUnmetRequirement(requirements, features);
  if (unmet === undefined) return requirements;
  const problem = `the store cannot run ${workload.name} with these properties`;
  throw new StoreError("STORE_UNSUPPORTED", `${problem}: ${unmet.reason}`);
}

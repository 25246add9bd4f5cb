// Features that a workload may require of a store beyond reads, writes, deletes and scans.

import type { Workload } from "../../workloads/workload.ts";
import { StoreError } from "../system/store-error.ts";
import type { StoreClient } from "./store-client.ts";

export interface Wishes {
  /**
   * Whether an update that follows a read must be a compare-and-set against the value that was
   * read.
   */
  readonly comparesAndSets: boolean;
  /** Time to live of each record in seconds; 0 if records never expire. */
  readonly expireSeconds: number;
}

export function wishesOf({ properties }: Pick<Workload, "properties">): Wishes {
  return {
    comparesAndSets: properties["ringbench.compareandset"] === "true",
    expireSeconds: Number(properties["ringbench.expireseconds"] ?? 0),
  };
}

/** The optional features that a store supports. */
export interface Abilities {
  readonly comparesAndSets: boolean;
  readonly expires: boolean;
}

interface Lack {
  /** The workload property that requires the feature. */
  readonly property: string;
  /** Why the store cannot run the workload, and what to do about it. */
  readonly reason: string;
}

/**
 * Returns the first required feature that the store does not support, or undefined if it supports
 * all.
 */
export function lackOf({ comparesAndSets, expireSeconds }: Wishes, can: Abilities) {
  if (comparesAndSets && !can.comparesAndSets) {
    const who = "Redis, etcd, PostgreSQL, Cassandra with writes at LWT, or a linearizable keyspace";
    return lack("ringbench.compareandset", "it does not support compare-and-set", who);
  }
  if (expireSeconds > 0 && !can.expires) {
    const who = "Redis, etcd or Cassandra";
    return lack("ringbench.expireseconds", "it does not support expiring records", who);
  }
  return undefined;
}

function lack(property: string, what: string, others: string): Lack {
  return { property, reason: `${what}: remove ${property}, or use ${others}` };
}

export function abilitiesOf({ compareAndSet, expires = false }: StoreClient): Abilities {
  return { comparesAndSets: compareAndSet !== undefined, expires };
}

/**
 * Returns the workload's requirements. Throws STORE_UNSUPPORTED if the store does not meet them,
 * before anything is written.
 */
export function refuseLacking(
  workload: Pick<Workload, "name" | "properties">,
  can: Abilities,
): Wishes {
  const wishes = wishesOf(workload);
  const lacking = lackOf(wishes, can);
  if (lacking === undefined) return wishes;
  const what = `the store cannot run ${workload.name} with these properties`;
  throw new StoreError("STORE_UNSUPPORTED", `${what}: ${lacking.reason}`);
}

// What a workload may ask of a store beyond reading, writing, deleting and scanning.

import type { Workload } from "../../workloads/workload.ts";
import { StoreError } from "../system/store-error.ts";
import type { StoreClient } from "./store-client.ts";

export interface Wishes {
  /** Whether an update that follows a read may only replace what that read has found. */
  readonly comparesAndSets: boolean;
  /** Seconds after which a record is to vanish; 0 for never. */
  readonly expireSeconds: number;
}

export function wishesOf({ properties }: Pick<Workload, "properties">): Wishes {
  return {
    comparesAndSets: properties["ringbench.compareandset"] === "true",
    expireSeconds: Number(properties["ringbench.expireseconds"] ?? 0),
  };
}

/** What a store can of it. */
export interface Abilities {
  readonly comparesAndSets: boolean;
  readonly expires: boolean;
}

interface Lack {
  /** The property that asks for it. */
  readonly property: string;
  /** With the cure. */
  readonly reason: string;
}

/** Undefined if the store can do all of it. */
export function lackOf({ comparesAndSets, expireSeconds }: Wishes, can: Abilities) {
  if (comparesAndSets && !can.comparesAndSets) {
    const who = "Redis, etcd, PostgreSQL, Cassandra with writes at LWT, or a linearizable keyspace";
    return lack("ringbench.compareandset", "it has no compare-and-set", who);
  }
  if (expireSeconds > 0 && !can.expires) {
    const who = "Redis, etcd or Cassandra";
    return lack("ringbench.expireseconds", "its records cannot expire", who);
  }
  return undefined;
}

function lack(property: string, what: string, others: string): Lack {
  return { property, reason: `${what}: leave ${property} out, or take ${others}` };
}

export function abilitiesOf({ compareAndSet, expires = false }: StoreClient): Abilities {
  return { comparesAndSets: compareAndSet !== undefined, expires };
}

/** Throws STORE_UNSUPPORTED before anything is written. */
export function refuseLacking(
  workload: Pick<Workload, "name" | "properties">,
  can: Abilities,
): Wishes {
  const wishes = wishesOf(workload);
  const lacking = lackOf(wishes, can);
  if (lacking === undefined) return wishes;
  const what = `the store cannot run ${workload.name} so`;
  throw new StoreError("STORE_UNSUPPORTED", `${what}: ${lacking.reason}`);
}

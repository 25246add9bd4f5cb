// The options of a client and of its requests, with their defaults.

import { createSettingsError } from "../errors.ts";
import type { Keyspace } from "../keyspace.ts";
import { CLUSTER_DEFAULTS } from "../node-defaults.ts";
import type { Consistency } from "../replication/consistency.ts";
import type { Ring } from "../ring/ring.ts";
import type { Runtime } from "../runtime.ts";
import type { ReadMode } from "../wire/message.ts";

/** The runtime of a client, which needs no files. */
export type ClientRuntime = Pick<Runtime, "nodeId" | "clock" | "timers" | "random" | "network">;

export interface ClientOptions {
  /** The name of the cluster. Default: "ringbench". */
  readonly cluster?: string;
  readonly ring: Ring;
  readonly keyspaces: readonly Keyspace[];
  /** The data centre whose nodes are tried first. Default: all nodes are equally near. */
  readonly dc?: string;
  /**
   * Which nodes may coordinate: `replica` for the key's replicas (default), `any` for all nodes.
   */
  readonly route?: "replica" | "any";
  /**
   * How requests are spread over the nearby coordinators: round-robin (`even`), or at random
   * (`drawn`), as quorum models assume. Default: `even`.
   */
  readonly turns?: "even" | "drawn";
  /** Rejects writes locally, for a client whose writes the nodes would reject. Default: false. */
  readonly isReadOnly?: boolean;
  /** The deadline of a request, in ms. Default: 5000. */
  readonly timeoutMs?: number;
  /** The time after which the request is also sent to another coordinator, in ms. Default: 1000. */
  readonly attemptTimeoutMs?: number;
  /**
   * The maximum number of attempts, 1 to 16; the same coordinator may be tried more than once. The
   * count restarts after a ring change, unless the maximum is 1. Default: 4.
   */
  readonly attemptsMax?: number;
  /** The delay before retrying a rejected request, in ms; doubles with each retry. Default: 20. */
  readonly backoffMs?: number;
}

/** Options of one request. */
export interface RequestOptions {
  /** Default: QUORUM. Must be omitted for linearizable keyspaces. */
  readonly consistency?: Consistency;
  /** The deadline in ms, above 0. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number;
}

export interface ReadOptions extends RequestOptions {
  /** Missing fields are as in `READ_MODE`. */
  readonly mode?: Partial<ReadMode>;
}

export interface WriteOptions extends RequestOptions {
  /** The causal context returned by a read. Default: none, so the write replaces no siblings. */
  readonly context?: Uint8Array | undefined;
  /** Whether the result includes the key's values and context after the write. Default: false. */
  readonly wantsValues?: boolean;
}

export interface DeleteOptions extends WriteOptions {
  /**
   * The context of a read, whose values are deleted; undefined if that read found nothing. If the
   * property is absent, the key is read first.
   */
  readonly context?: Uint8Array | undefined;
  /**
   * Never reads the key first, so that no sibling is removed unless there is a context.
   * Default: false.
   */
  readonly blind?: boolean;
}

/**
 * The default read mode: all replicas are queried, one for its versions and the rest for digests.
 */
export const READ_MODE: ReadMode = {
  fanOut: "all",
  digests: true,
  repair: CLUSTER_DEFAULTS.repair,
  hedge: false,
};

/** No explicit level, which means QUORUM. A linearizable keyspace accepts only this. */
export const NO_LEVEL: Consistency = {};

export type ClientLimits = Required<
  Pick<ClientOptions, "timeoutMs" | "attemptTimeoutMs" | "attemptsMax" | "backoffMs">
>;

/** The client's options for sending requests. */
export type ClientSendOptions = ClientLimits & Pick<ClientOptions, "turns">;

const TIMEOUT_MS = 5000;
const ATTEMPT_TIMEOUT_MS = 1000;
/** Limited by the size of the bit mask in which requests.ts tracks a request's attempts. */
const ATTEMPTS_MAX = 16;
/** The maximum timeout of a request, in ms. */
export const TIMEOUT_MS_MAX = 86_400_000;

/** Checks the limits and fills in the defaults. @throws ClusterError CLUSTER_SETTINGS */
export function resolveClientLimits(options: ClientOptions): ClientLimits {
  const { timeoutMs = TIMEOUT_MS, attemptTimeoutMs = ATTEMPT_TIMEOUT_MS } = options;
  const { attemptsMax = 4, backoffMs = 20 } = options;
  checkTimeout("timeoutMs", timeoutMs);
  checkTimeout("attemptTimeoutMs", attemptTimeoutMs);
  checkTimeout("backoffMs", backoffMs);
  if (!Number.isInteger(attemptsMax) || attemptsMax < 1 || attemptsMax > ATTEMPTS_MAX) {
    throw createSettingsError(
      `attemptsMax must be an integer from 1 to ${ATTEMPTS_MAX}, got ${attemptsMax}`,
    );
  }
  return { timeoutMs, attemptTimeoutMs, attemptsMax, backoffMs };
}

/**
 * Extends the default timeouts for a slow link, where every request that crosses it would otherwise
 * fail. An attempt may take three round trips. Timeouts that are set in `options` are kept.
 */
export function scaleTimeouts(options: ClientOptions, oneWayMs: number): ClientOptions {
  const factor = Math.max(1, (6 * oneWayMs) / ATTEMPT_TIMEOUT_MS);
  const { timeoutMs = factor * TIMEOUT_MS, attemptTimeoutMs = factor * ATTEMPT_TIMEOUT_MS } =
    options;
  return { ...options, timeoutMs, attemptTimeoutMs };
}

/** @throws ClusterError CLUSTER_SETTINGS */
export function checkTimeout(name: string, ms: number): void {
  if (ms > 0 && ms <= TIMEOUT_MS_MAX) return;
  throw createSettingsError(`${name} must be above 0 and at most ${TIMEOUT_MS_MAX} ms, got ${ms}`);
}

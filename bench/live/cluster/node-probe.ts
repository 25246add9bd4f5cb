// Asks one node for its status, for the page of `cluster up`.
//
// Invariants:
//  I1. At most one call is open, so that a frozen node collects no backlog.
//  I2. The connection is kept until a call fails. The next call then connects at once, whereas
//      gRPC's reconnect backoff grows to two minutes (grpc/doc/connection-backoff.md).

import type { ClusterError } from "../../../cluster/errors.ts";
import { AdminClient } from "../../../cluster/transport/grpc/admin-client.ts";
import { OWN_CONNECTION } from "../../../cluster/transport/grpc/dial.ts";
import { type Clock, wallClockMs } from "../../../engines/storage/machine.ts";
import type { NodeReport } from "./view.ts";

/** During a ring change, a status takes a second if another member is silent. */
const STATUS_TIMEOUT_MS = 2500;
const REPLY_AGE_MS_MAX = 4000;
/** An error must last until the next call to a frozen node has timed out as well. */
const ERROR_AGE_MS_MAX = 7000;

type ProbeResult = Pick<NodeReport, "reply"> & { readonly error?: ClusterError };

export class NodeProbe {
  readonly #connect: () => AdminClient;
  readonly #clock: Clock;
  #admin: AdminClient | undefined;
  #call: Promise<void> | undefined;
  #result: ProbeResult = {};
  #endedMs = 0;

  /** @param target `CLUSTER@HOST:PORT` */
  constructor(target: string, token: string | undefined, clock: Clock) {
    this.#connect = () => new AdminClient(target, wallClockMs, undefined, token, OWN_CONNECTION);
    this.#clock = clock;
  }

  /** The result of the last call. It is empty if no call has ended recently. */
  get result(): ProbeResult {
    const ageMsMax = this.#result.error ? ERROR_AGE_MS_MAX : REPLY_AGE_MS_MAX;
    return this.#clock.now() / 1e6 - this.#endedMs <= ageMsMax ? this.#result : {};
  }

  /** Resolves when the open call has ended, and never rejects. */
  refresh(): Promise<void> {
    this.#call ??= this.#fetchStatus().finally(() => {
      this.#endedMs = this.#clock.now() / 1e6;
      this.#call = undefined;
    });
    return this.#call;
  }

  close(): void {
    this.#admin?.close();
    this.#admin = undefined;
  }

  async #fetchStatus(): Promise<void> {
    try {
      this.#admin ??= this.#connect();
      const status = await this.#admin.status(STATUS_TIMEOUT_MS);
      this.#result = { reply: { status, atMs: this.#clock.now() / 1e6 } };
    } catch (error) {
      this.#result = { error: error as ClusterError };
      this.close();
    }
  }
}

// The interface through which votes are counted, so that a voter notices if a restore has undone
// some of them (rollback/vote-counter.ts).

import type { MaybePromise } from "../../engines/engine.ts";
import type { NodeId } from "../runtime.ts";

/** The key of the count: random bytes, as many as every engine accepts (short-key.ts). */
export const VOTE_COUNT_KEY = Uint8Array.of(0xff, 0x9d, 0x00, 0xc4, 0x1b, 0xf6, 0x83, 0x5e);

export interface VoteLog {
  /** Whether this store replaces one that was rolled back, and so may lack votes. */
  readonly followsRollback: boolean;
  /** Stores a vote record like `Engine.put`, and counts it. */
  put(key: Uint8Array, record: Uint8Array): MaybePromise<void>;
  /** Sends the count to a node, unless it has it. */
  announce(node: NodeId): void;
  /** Called when the voter file has changed. */
  markIdentityChanged(): void;
}

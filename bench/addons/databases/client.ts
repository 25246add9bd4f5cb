// The parts that the clients of all built-in adapters share.

import type { Found } from "../../measure/store-client.ts";
import { STORE_ERRORS } from "../../system/store-error.ts";

export class DatabaseClient {
  /** Writes do not need the causal context of an earlier read. */
  readonly wantsContext = false;
  readonly codeOf = STORE_ERRORS.codeOf;
  readonly isFatal = STORE_ERRORS.isFatal;
}

/** The response to every write. */
export const DONE: Found = { values: [], attempts: 1 };

export const toDone = (): Found => DONE;

/** Returns the smallest key that is greater than `key`, at which a scan continues. */
export function getKeyAfter(key: Uint8Array): Buffer {
  return Buffer.concat([key, Buffer.alloc(1)]);
}

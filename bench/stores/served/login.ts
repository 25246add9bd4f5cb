// What the address of a store says beside its place.

import { StoreError } from "../../system/store-error.ts";

export interface Login {
  /** Both are empty when the address names nobody. */
  readonly name: string;
  readonly password: string;
  /** After HOST:PORT/, for stores that have several. */
  readonly database: string;
}

/** @throws StoreError STORE_ADDRESS, without the password */
export function loginOf({ username, password, pathname, host }: URL): Login {
  try {
    const parts = [username, password, pathname.slice(1)].map(decodeURIComponent);
    return { name: parts[0]!, password: parts[1]!, database: parts[2]! };
  } catch {
    const cure = "write % as %25 in the name, the password and the database";
    throw new StoreError("STORE_ADDRESS", `the address of ${host} cannot be read: ${cure}`);
  }
}

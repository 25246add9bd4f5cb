// Parses the credentials and the database name in a store address.

import { StoreError } from "../../system/store-error.ts";

export interface Login {
  /** The name and the password are empty if the address has no credentials. */
  readonly name: string;
  readonly password: string;
  /** The path after HOST:PORT/, for stores that have several databases. */
  readonly database: string;
}

/** @throws StoreError STORE_ADDRESS, with a message that does not contain the password */
export function parseLogin({ username, password, pathname, host }: URL): Login {
  try {
    const parts = [username, password, pathname.slice(1)].map(decodeURIComponent);
    return { name: parts[0]!, password: parts[1]!, database: parts[2]! };
  } catch {
    const advice = "write % as %25 in the user name, password and database name";
    throw new StoreError("STORE_ADDRESS", `cannot parse the address of ${host}; ${advice}`);
  }
}

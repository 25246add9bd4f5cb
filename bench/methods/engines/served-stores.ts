// The database of `--store` as a competitor of the engines.

import type { HostContext } from "../../run/context.ts";
import {
  connectOnce,
  otherLevel,
  type StoreAddressFlags,
  writesAt,
} from "../../run/store-address.ts";
import type { StoreBeside } from "../../run/suite.ts";
import { newSpace } from "../../stores/served/served-store.ts";
import { withoutPasswords } from "../../system/without-passwords.ts";
import { executing } from "./compare-engines.ts";

/**
 * The store of `--store` beside the engines of a suite, if there is one. Rejects with UsageError,
 * and with StoreError when it cannot be reached, or not at these levels.
 */
export async function suiteStores(
  context: HostContext,
  flags: StoreAddressFlags,
  options: Parameters<typeof executing>[1],
): Promise<StoreBeside[]> {
  const { store: address } = flags;
  if (address === undefined) return [];
  const { store, module } = await connectOnce(address, flags, newSpace());
  await store.close();
  context.warn(writesAt(withoutPasswords(address), "run-..."));
  const { name, supports, cluster } = module;
  const lackOf: StoreBeside["lackOf"] = ({ durability }) => otherLevel(supports, durability);
  return [{ name, cluster: cluster!, execute: executing(module, options), lackOf }];
}

// Adds the database given by `--store` to the comparison of engines.

import type { Session } from "../../run/benchmark.ts";
import { isStarted } from "../../run/started-servers.ts";
import {
  connectOnce,
  otherLevel,
  type StoreAddressFlags,
  writesAt,
} from "../../run/store-address.ts";
import type { StoreBeside } from "../../run/suite.ts";
import { newSpace } from "../../stores/served/served-store.ts";
import { parseStoreAddress } from "../../stores/served/store-kinds.ts";
import { withoutPasswords } from "../../system/without-passwords.ts";
import { createSuiteExecutor } from "./contenders.ts";

/**
 * Returns the database given by `--store`, if any, as a store to compare with the engines. Rejects
 * with UsageError for invalid flags, and with StoreError if the database is unreachable or cannot
 * serve the requested consistency levels. A dry run does not connect.
 */
export async function connectServedStores(
  session: Session,
  flags: StoreAddressFlags,
  options: Parameters<typeof createSuiteExecutor>[1],
): Promise<StoreBeside[]> {
  const { store: address } = flags;
  if (address === undefined) return [];
  if (session.isDryRun) {
    const name = isStarted(address) ? address : (await parseStoreAddress(address)).kind.name;
    return [{ name, isServed: true, async *execute() {}, lackOf: () => undefined }];
  }
  const { store, module } = await connectOnce(address, flags, newSpace());
  await store.close();
  session.warn(writesAt(withoutPasswords(address), "run-..."));
  const { name, supports, cluster } = module;
  const lackOf: StoreBeside["lackOf"] = ({ durability }) => otherLevel(supports, durability);
  return [
    {
      name,
      isServed: true,
      cluster: cluster!,
      execute: createSuiteExecutor(module, options),
      lackOf,
    },
  ];
}

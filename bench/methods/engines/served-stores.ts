// Adds the database given by `--store` to the comparison of engines.

import type { Session, StoreVersion } from "../../run/benchmark.ts";
import { isLocalStoreName } from "../../run/started-servers.ts";
import {
  connectSingleClient,
  describeDurabilityMismatch,
  describeWriteLocation,
  type StoreAddressFlags,
} from "../../run/store-address.ts";
import type { ExternalStore } from "../../run/suite.ts";
import { createSpaceName } from "../../stores/served/served-store.ts";
import { parseStoreAddress } from "../../stores/served/store-kinds.ts";
import { redactPasswords } from "../../system/without-passwords.ts";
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
): Promise<(ExternalStore & StoreVersion)[]> {
  const { store: address } = flags;
  if (address === undefined) return [];
  if (session.isDryRun) {
    const name = isLocalStoreName(address) ? address : (await parseStoreAddress(address)).kind.name;
    const findUnsupportedReason = () => undefined;
    return [{ name, version: "", isServed: true, async *execute() {}, findUnsupportedReason }];
  }
  // A "space" is the key prefix or table that isolates ringbench's data in the database.
  const { store, module } = await connectSingleClient(address, flags, createSpaceName());
  await store.close();
  session.warn(describeWriteLocation(redactPasswords(address), "run-..."));
  const { name, supports, cluster } = module;
  const checkDurability: ExternalStore["findUnsupportedReason"] = ({ durability }) =>
    describeDurabilityMismatch(supports, durability);
  return [
    {
      name,
      version: store.version,
      isServed: true,
      cluster: cluster!,
      execute: createSuiteExecutor(module, options),
      findUnsupportedReason: checkDurability,
    },
  ];
}

// The database of `--store` as a competitor of the engines.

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
 * The store of `--store` beside the engines of a suite, if there is one. Rejects with UsageError,
 * and with StoreError when it cannot be reached, or not at these levels.
 * A dry run does not connect.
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

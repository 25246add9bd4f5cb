// `--store`: the address of an externally managed database, and the consistency levels to use.

import type { Capabilities, Durability } from "../../../engines/engine.ts";
import { quoteShellArg } from "../../../reports/format.ts";
import { redactPasswords } from "../../../reports/redaction/commands.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import type { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import {
  checkWorkloadRequirements,
  getStoreFeatures,
} from "../../measure/workload-requirements.ts";
import type { HostContext } from "../../run/context.ts";
import type { StoreAddressFlags } from "../../spec/external-stores.ts";
import { SERVED_VALUE_BYTES_MAX } from "../../stores/external-store.ts";
import { UsageError } from "../../system/usage.ts";
import type { KeptStore } from "../../targets/run-target.ts";
import { createSpaceName } from "../../targets/temporary-space.ts";
import { createServedModule } from "./measured-store.ts";
import { claimSpace } from "./served-store.ts";
import { parseStoreAddress, resolveLevels } from "./store-kinds.ts";

/** The namespace that the `ycsb` command writes to. */
export const YCSB_SPACE = "ycsb";

/**
 * Connects to a store for the `ycsb` command, which leaves its records in place, and reports where
 * it will write. Rejects with UsageError or StoreError.
 *
 * @param isLoaded whether the records must already exist from an earlier load
 */
export async function connectYcsbStore(
  context: HostContext,
  flags: StoreAddressFlags & { readonly store: string },
  isLoaded: boolean,
  workload: CoreWorkload,
): Promise<KeptStore> {
  const { kinds, recordBytesMax, properties } = workload;
  if (recordBytesMax > SERVED_VALUE_BYTES_MAX) {
    const description = `records of up to ${recordBytesMax} bytes`;
    const limit = `the limit of ${SERVED_VALUE_BYTES_MAX} bytes for --store`;
    throw new UsageError(`${description} exceed ${limit}; use shorter fields`);
  }
  const { kind, url } = await parseStoreAddress(flags.store);
  const scans = kinds.includes(OperationKind.scan);
  const shared = { space: YCSB_SPACE, scans, ...resolveLevels(kind, flags) };
  const connectOptions = { ...shared, clients: Number(properties.threadcount) };
  const store = await kind.connect(url, connectOptions);
  const location = redactPasswords(flags.store);
  try {
    checkWorkloadRequirements(workload, getStoreFeatures(store.clients[0]!));
    await claimSpace(store, { ...shared, endpoint: location, isNew: !isLoaded });
  } catch (error) {
    await store.close();
    throw error;
  }
  context.warn(describeWriteLocation(location, YCSB_SPACE));
  for (const warning of store.warnings ?? []) context.warn(`${location}: ${warning}`);
  const module = createServedModule(kind.name, store, connectOptions);
  // `place` lets other load generators connect to the same store.
  return { module, place: { store: { ...shared, address: flags.store } } };
}

/** Returns the message that states where ringbench will write. */
export function describeWriteLocation(location: string, space: string): string {
  return `${location}: ringbench writes only to its own namespace, ringbench:${space}`;
}

/** Connects only to learn what the store is. Rejects as `connectYcsbStore` does. */
export async function inspectStore(address: string, flags: StoreAddressFlags = {}) {
  const { kind, url } = await parseStoreAddress(address);
  const use = { ...resolveLevels(kind, flags), space: createSpaceName(), clients: 1, scans: false };
  const store = await kind.connect(url, use);
  await store.close();
  return { store, module: createServedModule(kind.name, store, use) };
}

/** Returns why a server cannot be compared at the requested durability; undefined if it can. */
export function describeDurabilityMismatch(
  { durability: [configured] }: Capabilities,
  requested: Durability,
): string | undefined {
  if (configured === requested) return undefined;
  return `its server is configured for durability ${configured}; use --durability ${configured}`;
}

/**
 * Returns advice naming the command that removes the records of `ycsb load`. The command omits the
 * password, which the user must add.
 */
export function formatClearAdvice(
  { program }: { readonly program: string },
  address: string,
  space: string = YCSB_SPACE,
): string {
  const location = redactPasswords(address);
  const login =
    location === address ? "" : ", with the user name and password added to the address,";
  const spaceFlag = space === YCSB_SPACE ? "" : ` --space ${space}`;
  return (
    `\`${program} stores clear${spaceFlag} --store ` +
    `${quoteShellArg(location)}\`${login} removes them`
  );
}

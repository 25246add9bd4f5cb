// `--store`: the address of an externally managed database, and the consistency levels to use.

import type { Capabilities, Durability } from "../../engines/engine.ts";
import { shellWord } from "../../reports/text/format.ts";
import { OperationKind } from "../../workloads/workload.ts";
import type { CoreWorkload } from "../../workloads/ycsb/core-workload.ts";
import { abilitiesOf, refuseLacking } from "../measure/wishes.ts";
import type { PartSettings } from "../spec/table.ts";
import { servedModule, VALUE_BYTES_MAX } from "../stores/served/measured-store.ts";
import { enterSpace, type ServedKind } from "../stores/served/served-store.ts";
import { parseStoreAddress } from "../stores/served/store-kinds.ts";
import { oneOf, UsageError } from "../system/usage.ts";
import { withoutPasswords } from "../system/without-passwords.ts";
import type { KeptStore } from "../targets/run-target.ts";
import type { HostContext } from "./context.ts";

/** The namespace that the `ycsb` command writes to. */
export const YCSB_SPACE = "ycsb";

export interface StoreAddressFlags {
  readonly store?: string;
  readonly reads?: string;
  readonly writes?: string;
}

/** Extracts the store's address and consistency levels from the settings. */
export function storeIn({ store: [store] = [] }: PartSettings): StoreAddressFlags {
  const { address, reads, writes } = store ?? {};
  return {
    ...(address === undefined ? {} : { store: address }),
    ...(reads && { reads: reads[0]! }),
    ...(writes && { writes: writes[0]! }),
  };
}

/**
 * Connects to a store for the `ycsb` command, which leaves its records in place, and reports where
 * it will write. Rejects with UsageError or StoreError.
 *
 * @param isLeft whether the records must already exist from an earlier load
 */
export async function openStore(
  context: HostContext,
  flags: StoreAddressFlags & { readonly store: string },
  isLeft: boolean,
  workload: CoreWorkload,
): Promise<KeptStore> {
  const { kinds, recordBytesMax, properties } = workload;
  if (recordBytesMax > VALUE_BYTES_MAX) {
    const why = `records of up to ${recordBytesMax} bytes`;
    throw new UsageError(
      `${why} exceed the limit of ${VALUE_BYTES_MAX} bytes for --store; use shorter fields`,
    );
  }
  const { kind, url } = await parseStoreAddress(flags.store);
  const scans = kinds.includes(OperationKind.scan);
  const shared = { space: YCSB_SPACE, scans, ...levelsOf(flags, kind) };
  const use = { ...shared, clients: Number(properties.threadcount) };
  const store = await kind.connect(url, use);
  const place = withoutPasswords(flags.store);
  try {
    refuseLacking(workload, abilitiesOf(store.clients[0]!));
    await enterSpace(store, { ...shared, place, isNew: !isLeft });
  } catch (error) {
    await store.close();
    throw error;
  }
  context.warn(writesAt(place, YCSB_SPACE));
  for (const warning of store.warnings ?? []) context.warn(`${place}: ${warning}`);
  const module = servedModule(kind.name, store, use);
  return { module, place: { store: { ...shared, address: flags.store } } };
}

/** Returns the message that states where ringbench will write. */
export function writesAt(place: string, space: string): string {
  return `${place}: ringbench writes only to its own namespace, ringbench:${space}`;
}

/** Connects a single client, to inspect a store or remove records. Rejects as `openStore` does. */
export async function connectOnce(address: string, flags: StoreAddressFlags, space: string) {
  const { kind, url } = await parseStoreAddress(address);
  const use = { ...levelsOf(flags, kind), space, clients: 1, scans: false };
  const store = await kind.connect(url, use);
  return { store, module: servedModule(kind.name, store, use) };
}

/** Returns why a server cannot be compared at the requested durability; undefined if it can. */
export function otherLevel(
  { durability: [own] }: Capabilities,
  asked: Durability,
): string | undefined {
  if (own === asked) return undefined;
  return `its server is configured for durability ${own}; use --durability ${own}`;
}

function levelsOf({ reads, writes }: StoreAddressFlags, kind: ServedKind) {
  return {
    read: oneOf(`read consistency level for ${kind.name}`, reads ?? kind.reads[0]!, kind.reads),
    write: oneOf(
      `write consistency level for ${kind.name}`,
      writes ?? kind.writes[0]!,
      kind.writes,
    ),
  };
}

/**
 * Returns advice naming the command that removes the records of `ycsb load`. The command omits the
 * password, which the user must add.
 */
export function clearAdvice(
  { program }: { readonly program: string },
  address: string,
  space: string = YCSB_SPACE,
): string {
  const place = withoutPasswords(address);
  const login = place === address ? "" : ", with the user name and password added to the address,";
  const which = space === YCSB_SPACE ? "" : ` --space ${space}`;
  return `\`${program} stores clear${which} --store ${shellWord(place)}\`${login} removes them`;
}

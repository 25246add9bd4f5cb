// `--store`: the address of a store that people run, and how it is asked.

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

/** Where `ycsb` writes. */
export const YCSB_SPACE = "ycsb";

export interface StoreAddressFlags {
  readonly store?: string;
  readonly reads?: string;
  readonly writes?: string;
}

/** The store that the flags of settings name. */
export function storeIn({ store: [store] = [] }: PartSettings): StoreAddressFlags {
  const { address, reads, writes } = store ?? {};
  return {
    ...(address === undefined ? {} : { store: address }),
    ...(reads && { reads: reads[0]! }),
    ...(writes && { writes: writes[0]! }),
  };
}

/**
 * Connects to a store for `ycsb`, whose records stay, and says where it will write. Rejects with
 * UsageError and StoreError.
 *
 * @param isLeft whether its records must be there already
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
    throw new UsageError(`${why}: a store gets at most ${VALUE_BYTES_MAX}, so give shorter fields`);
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

/** Says where ringbench will write. */
export function writesAt(place: string, space: string): string {
  return `${place}: writes only under a name of its own, ringbench:${space}`;
}

/** Connects one client, to look at a store or to remove records. Rejects as `openStore`. */
export async function connectOnce(address: string, flags: StoreAddressFlags, space: string) {
  const { kind, url } = await parseStoreAddress(address);
  const use = { ...levelsOf(flags, kind), space, clients: 1, scans: false };
  const store = await kind.connect(url, use);
  return { store, module: servedModule(kind.name, store, use) };
}

/** Why a server cannot be compared at this durability; undefined if it can. */
export function otherLevel(
  { durability: [own] }: Capabilities,
  asked: Durability,
): string | undefined {
  if (own === asked) return undefined;
  return `its server is set to durability ${own}: give --durability ${own}`;
}

function levelsOf({ reads, writes }: StoreAddressFlags, kind: ServedKind) {
  return {
    read: oneOf(`level of reads of ${kind.name}`, reads ?? kind.reads[0]!, kind.reads),
    write: oneOf(`level of writes of ${kind.name}`, writes ?? kind.writes[0]!, kind.writes),
  };
}

/** Names the command that removes what `ycsb load` wrote. A password is left to the user to add. */
export function clearAdvice(
  { program }: { readonly program: string },
  address: string,
  space: string = YCSB_SPACE,
): string {
  const place = withoutPasswords(address);
  const login = place === address ? "" : ", with the name and the password in the address,";
  const which = space === YCSB_SPACE ? "" : ` --space ${space}`;
  return `\`${program} stores clear${which} --store ${shellWord(place)}\`${login} removes them`;
}

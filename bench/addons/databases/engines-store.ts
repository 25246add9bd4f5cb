// Starts or inspects the database that `--store` adds to the comparison of engines.

import type { Capabilities, Durability } from "../../../engines/engine.ts";
import type { ClusterSettings } from "../../../reports/model/result.ts";
import { redactPasswords } from "../../../reports/redaction/commands.ts";
import type { Session, StoreVersion } from "../../run/benchmark.ts";
import type { SkippedEngine } from "../../spec/engine-list.ts";
import type { PartSettings } from "../../spec/table.ts";
import { createSpaceName } from "./served-store.ts";
import { isLocalStoreName, StartedServers } from "./started-servers.ts";
import {
  connectSingleClient,
  describeDurabilityMismatch,
  describeWriteLocation,
  getStoreAddressFlags,
} from "./store-address.ts";
import { parseStoreAddress } from "./store-kinds.ts";

export interface ServedStore extends StoreVersion {
  /** Its entry in the experiment, with the address of the running server. */
  readonly settings: NonNullable<PartSettings["store"]>[number];
  /** The requested levels for which the server is configured. */
  readonly durability: Durability[];
  /** The reasons why the other levels are skipped. */
  readonly skipped: readonly SkippedEngine[];
  /** The following fields are unknown in a dry run. */
  readonly supports?: Capabilities;
  readonly cluster?: ClusterSettings;
}

/**
 * Rejects with UsageError for invalid flags, and with StoreError if the database is unreachable or
 * cannot serve the requested consistency levels. A dry run neither starts nor connects.
 */
export async function openServedStore(
  part: PartSettings,
  dataParent: string,
  session: Session,
): Promise<ServedStore | undefined> {
  const [entry] = part.store ?? [];
  if (entry?.address === undefined) return undefined;
  const { address: given, ...levels } = entry;
  const { durability } = part;
  if (session.isDryRun) {
    const isLocal = isLocalStoreName(given);
    const name = isLocal ? given : (await parseStoreAddress(given)).kind.name;
    const settings = { ...levels, address: isLocal ? `${given}://` : given };
    return { name, version: "", settings, durability, skipped: [] };
  }
  const servers = new StartedServers(session, dataParent);
  session.defer(() => servers.close());
  const address = await servers.resolveAddress(given, durability[0]!);
  // A "space" is the key prefix or table that isolates ringbench's data in the database.
  const flags = getStoreAddressFlags(part);
  const { store, module } = await connectSingleClient(address, flags, createSpaceName());
  await store.close();
  session.warn(describeWriteLocation(redactPasswords(address), "run-..."));
  const { name, supports, cluster } = module;
  const reasons = durability.map((level) => describeDurabilityMismatch(supports, level));
  const [reason] = reasons.filter((each) => each !== undefined);
  return {
    name,
    version: store.version,
    settings: { ...levels, address },
    durability: durability.filter((_, i) => reasons[i] === undefined),
    skipped: reason === undefined ? [] : [{ engine: name, reason }],
    supports,
    cluster: cluster!,
  };
}

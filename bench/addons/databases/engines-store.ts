// Starts or inspects the database that `--store` adds to the comparison of engines.

import { redactPasswords } from "../../../reports/redaction/commands.ts";
import type { ComparedDatabase } from "../../addon-stores.ts";
import type { Session } from "../../run/benchmark.ts";
import { listDurabilities } from "../../spec/default-durability.ts";
import { getStoreAddressFlags } from "../../spec/external-stores.ts";
import { isLocalStoreName } from "../../spec/store-addresses.ts";
import type { PartSettings } from "../../spec/table.ts";
import { StartedServers } from "./started-servers.ts";
import {
  describeDurabilityMismatch,
  describeWriteLocation,
  inspectStore,
} from "./store-address.ts";
import { parseStoreAddress } from "./store-kinds.ts";

export async function openCompared(
  part: PartSettings,
  dataParent: string,
  session: Session,
): Promise<ComparedDatabase | undefined> {
  const [entry] = part.store ?? [];
  if (entry?.address === undefined) return undefined;
  const { address: given, ...levels } = entry;
  const durability = listDurabilities(part, "store");
  if (session.isDryRun) {
    const isLocal = isLocalStoreName(given);
    const name = isLocal ? given : (await parseStoreAddress(given)).kind.name;
    const settings = { ...levels, address: isLocal ? `${given}://` : given };
    return { name, version: "", settings, durability, skipped: [] };
  }
  const servers = new StartedServers(session, dataParent);
  session.defer(() => servers.close());
  const address = await servers.resolveAddress(given, durability[0]!);
  const { store, module } = await inspectStore(address, getStoreAddressFlags(part));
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

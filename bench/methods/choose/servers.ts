// Implements `choose --store`, which compares external databases with the engines. Their records
// persist across all trials, and are removed at the end.

import type { Durability } from "../../../engines/engine.ts";
import { isStarted, type StartedServers } from "../../run/started-servers.ts";
import {
  clearAdvice,
  connectOnce,
  otherLevel,
  type StoreAddressFlags,
  writesAt,
} from "../../run/store-address.ts";
import { clearSpace, newSpace } from "../../stores/served/served-store.ts";
import { parseStoreAddress } from "../../stores/served/store-kinds.ts";
import type { WarningSink } from "../../system/usage.ts";
import { withoutPasswords } from "../../system/without-passwords.ts";
import type { Installed } from "./installed.ts";
import type { ComparedEngine } from "./trials.ts";

interface AskedServers {
  readonly servers: readonly StoreAddressFlags[];
  readonly run: { readonly durability: Durability };
}

/**
 * Connects to the servers and returns those that provide the requested durability, each with its
 * own namespace for the records. Rejects with UsageError, or with StoreError if a server is
 * unreachable or does not support the consistency levels.
 */
export async function reachServers(
  context: WarningSink,
  { servers, run: { durability } }: AskedServers,
  started: StartedServers,
): Promise<Installed> {
  const found: ComparedEngine[] = [];
  const skipped: { engine: string; reason: string }[] = [];
  for (const { store = "", ...levels } of servers) {
    const address = await started.addressOf(store, durability);
    const space = newSpace();
    const { store: opened, module } = await connectOnce(address, levels, space);
    await opened.close();
    const place = withoutPasswords(address);
    for (const warning of opened.warnings ?? []) context.warn(`${place}: ${warning}`);
    const { supports, name: engine } = module;
    const number = found.filter((each) => each.engine === engine).length + 1;
    const name = number === 1 ? engine : `${engine}#${number}`;
    const reason = otherLevel(supports, durability);
    if (reason === undefined) {
      context.warn(writesAt(place, space));
      const server = { store: { address, replicas: 0, ...levels, space }, supports };
      found.push({ name, engine, settings: {}, server });
    } else {
      context.warn(`skipping ${place}: ${reason}`);
      skipped.push({ engine, reason });
    }
  }
  return { found, skipped };
}

/** Names the servers for a dry run, without contacting them. Rejects if an address is malformed. */
export async function nameServers({ servers }: AskedServers): Promise<string[]> {
  const addresses = servers.map(({ store = "" }) => store);
  for (const address of addresses) if (!isStarted(address)) await parseStoreAddress(address);
  return addresses.map((address) => withoutPasswords(address));
}

/** Removes the benchmark's records from the external databases. */
export async function clearServers(
  context: WarningSink & { readonly program: string },
  engines: readonly ComparedEngine[],
): Promise<void> {
  for (const { server } of engines) {
    if (server === undefined) continue;
    const { address = "", space = "", ...levels } = server.store;
    const place = withoutPasswords(address);
    try {
      const { store } = await connectOnce(address, levels, space);
      await clearSpace(store, { space, place }).finally(() => store.close());
    } catch (error) {
      const hint = clearAdvice(context, address, space);
      context.warn(
        `cannot remove the records from ${place}: ${hint} (${(error as Error).message})`,
      );
    }
  }
}

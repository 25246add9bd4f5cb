// Implements `choose --store`, which compares external databases with the engines. Their records
// persist across all trials, and are removed at the end.

import { redactPasswords } from "../../../reports/redaction/commands.ts";
import type { FindServers, ServerRequest } from "../../addon-stores.ts";
import type { ComparedEngine } from "../../methods/choose/questions/experiment.ts";
import type { InstalledEngines } from "../../methods/choose/questions/installed.ts";
import type { Session } from "../../run/benchmark.ts";
import { isLocalStoreName } from "../../spec/store-addresses.ts";
import type { WarningSink } from "../../system/usage.ts";
import { createSpaceName } from "../../targets/temporary-space.ts";
import { clearSpace } from "./served-store.ts";
import { StartedServers } from "./started-servers.ts";
import {
  describeDurabilityMismatch,
  describeWriteLocation,
  formatClearAdvice,
  inspectStore,
} from "./store-address.ts";
import { connectStore, parseStoreAddress } from "./store-kinds.ts";

export function openServers(
  session: Session,
  dataParent: string,
  memoryBytes?: number,
): FindServers {
  const started = new StartedServers(session, dataParent, memoryBytes);
  session.defer(() => started.close());
  return async (request) => {
    if (session.isDryRun)
      return { found: [], skipped: [], unreached: await listServerNames(request) };
    return { ...(await connectServers(session, request, started)), unreached: [] };
  };
}

/**
 * Connects to the servers and returns those that provide the requested durability, each with its
 * own namespace for the records. Rejects with UsageError, or with StoreError if a server is
 * unreachable or does not support the consistency levels.
 */
async function connectServers(
  context: WarningSink,
  { servers, run: { durability } }: ServerRequest,
  started: StartedServers,
): Promise<InstalledEngines> {
  const found: ComparedEngine[] = [];
  const skipped: { engine: string; reason: string }[] = [];
  for (const { store = "", ...levels } of servers) {
    const address = await started.resolveAddress(store, durability);
    const space = createSpaceName();
    const { store: opened, module } = await inspectStore(address, levels);
    const displayAddress = redactPasswords(address);
    for (const warning of opened.warnings ?? []) context.warn(`${displayAddress}: ${warning}`);
    const { supports, name: engine } = module;
    const number = found.filter((each) => each.engine === engine).length + 1;
    const name = number === 1 ? engine : `${engine}#${number}`;
    const reason = describeDurabilityMismatch(supports, durability);
    if (reason === undefined) {
      context.warn(describeWriteLocation(displayAddress, space));
      const server = { store: { address, replicas: 0, ...levels, space }, supports };
      found.push({ name, engine, settings: {}, server });
    } else {
      context.warn(`skipping ${displayAddress}: ${reason}`);
      skipped.push({ engine, reason });
    }
  }
  return { found, skipped };
}

/** Names the servers for a dry run, without contacting them. Rejects if an address is malformed. */
async function listServerNames({ servers }: ServerRequest): Promise<string[]> {
  const addresses = servers.map(({ store = "" }) => store);
  for (const address of addresses) if (!isLocalStoreName(address)) await parseStoreAddress(address);
  return addresses.map((address) => redactPasswords(address));
}

/** Removes the benchmark's records from the external databases. */
export async function clearServers(
  context: WarningSink & { readonly program: string },
  engines: readonly ComparedEngine[],
): Promise<void> {
  for (const { server } of engines) {
    if (server === undefined) continue;
    const { address = "", space = "", ...levels } = server.store;
    const displayAddress = redactPasswords(address);
    try {
      const store = await connectStore(address, { space }, levels);
      await clearSpace(store, { space, endpoint: displayAddress }).finally(() => store.close());
    } catch (error) {
      const advice = formatClearAdvice(context, address, space);
      context.warn(
        `cannot remove the records from ${displayAddress}: ${advice} (${(error as Error).message})`,
      );
    }
  }
}

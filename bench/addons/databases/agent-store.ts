// Connects a load generator in another process to the database of a run.

import type { StoreDestination } from "../../agents/protocol.ts";
import { createServedModule } from "./measured-store.ts";
import { parseStoreAddress } from "./store-kinds.ts";

export async function connectAgent({ store }: StoreDestination, clients: number) {
  const { kind, url } = await parseStoreAddress(store.address);
  const { isLoaded = false, ...shared } = store;
  const use = { ...shared, clients };
  const connected = await kind.connect(url, use);
  return createServedModule(kind.name, connected, use, { clients: connected.clients, isLoaded });
}

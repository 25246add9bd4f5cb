// Selects the adapter for an external store from the scheme of its address.

import { quoteInput, suggestNames } from "../../../workloads/nearest.ts";
import type { StoreAddressFlags } from "../../spec/external-stores.ts";
import { MODULE_ADDRESS_PATTERN, parseScheme } from "../../spec/store-addresses.ts";
import { StoreError } from "../../system/store-error.ts";
import { PASSWORD_VARIABLE, readAddress, redactAddress } from "./address.ts";
import { OTHER_ADDRESS_FORMATS } from "./address-rules.ts";
import { loadCustomKind } from "./custom-kind.ts";
import type { ServedKind, ServedStore, StoreUse } from "./served-store.ts";

/** Each adapter and its driver are imported on first use. */
const KINDS: Readonly<Record<string, () => Promise<ServedKind>>> = {
  cassandra: async () => (await import("./cassandra/cassandra.ts")).cassandraKind,
  etcd: async () => (await import("./etcd/etcd.ts")).etcdKind,
  etcds: async () => (await import("./etcd/etcd.ts")).etcdKind,
  postgres: async () => (await import("./postgres/postgres.ts")).postgresKind,
  postgresql: async () => (await import("./postgres/postgres.ts")).postgresKind,
  redis: async () => (await import("./redis/redis.ts")).redisKind,
  "redis-cluster": async () => (await import("./redis/cluster.ts")).redisClusterKind,
  rediss: async () => (await import("./redis/redis.ts")).redisKind,
};

async function loadBuiltInKind(scheme: string): Promise<ServedKind | undefined> {
  return Object.hasOwn(KINDS, scheme) ? KINDS[scheme]!() : undefined;
}

export interface StoreAddress {
  readonly url: URL;
  readonly kind: ServedKind;
}

/** Rejects with STORE_ADDRESS. */
export async function parseStoreAddress(text: string): Promise<StoreAddress> {
  const [, module, moduleAddress] = MODULE_ADDRESS_PATTERN.exec(text) ?? [];
  const address = (moduleAddress ?? text).trim();
  const scheme = parseScheme(address);
  const kind = module === undefined ? await loadBuiltInKind(scheme) : await loadCustomKind(module);
  if (!kind?.schemes.includes(scheme) || !address.startsWith(`${scheme}://`)) {
    const known = (kind?.schemes ?? Object.keys(KINDS)).map((name) => `${name}://`);
    const problem = `is not a store address that ${module ?? "ringbench"} supports`;
    let advice = `use HOST:PORT with one of the prefixes ${known.join(", ")}`;
    if (module === undefined) {
      const [, spelling] = OTHER_ADDRESS_FORMATS.find(([pattern]) => pattern.test(address)) ?? [];
      advice = spelling ?? `${advice}, or MODULE#ADDRESS for a custom adapter`;
    }
    throw new StoreError("STORE_ADDRESS", `${redactAddress(address)} ${problem}; ${advice}`);
  }
  const url = readAddress(address, kind, module !== undefined);
  // The password can come from the environment, because other users of the machine can see
  // command-line arguments.
  const password = process.env[PASSWORD_VARIABLE];
  if (url.password === "" && password !== undefined) url.password = password;
  return { url, kind };
}

/** Returns the requested consistency levels, or else the first of the store. Throws STORE_LEVEL. */
export function resolveLevels(kind: ServedKind, requested: StoreAddressFlags) {
  const resolve = (operations: "reads" | "writes") => {
    const known = kind[operations];
    const level = requested[operations] ?? known[0]!;
    if (known.includes(level)) return level;
    const subject = `${quoteInput(level)} for ${operations} on this store`;
    const problem = `unknown consistency level ${subject}`;
    throw new StoreError("STORE_LEVEL", `${problem}; ${suggestNames(level, known)}`);
  };
  return { read: resolve("reads"), write: resolve("writes") };
}

/** The defaults are one client without scans, and the levels that `resolveLevels` returns. */
export async function connectStore(
  address: string,
  use: Partial<StoreUse> & Pick<StoreUse, "space">,
  levels: StoreAddressFlags = {},
): Promise<ServedStore> {
  const { kind, url } = await parseStoreAddress(address);
  return kind.connect(url, { ...resolveLevels(kind, levels), clients: 1, scans: false, ...use });
}

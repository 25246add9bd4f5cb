// Selects the adapter for an external store from the scheme of its address.

import { StoreError } from "../../system/store-error.ts";
import { PASSWORD_VARIABLE, placeIn, readAddress } from "./address.ts";
import { OTHER_SPELLINGS } from "./address-rules.ts";
import { loadOwnKind } from "./own-kind.ts";
import { OF_MODULE, schemeOf } from "./scheme.ts";
import type { ServedKind } from "./served-store.ts";

/** Each adapter and its driver are imported on first use. */
const KINDS: Readonly<Record<string, () => Promise<ServedKind>>> = {
  cassandra: async () => (await import("./cassandra.ts")).cassandraKind,
  etcd: async () => (await import("./etcd.ts")).etcdKind,
  etcds: async () => (await import("./etcd.ts")).etcdKind,
  postgres: async () => (await import("./postgres.ts")).postgresKind,
  postgresql: async () => (await import("./postgres.ts")).postgresKind,
  redis: async () => (await import("./redis.ts")).redisKind,
  "redis-cluster": async () => (await import("./redis-cluster.ts")).redisClusterKind,
  rediss: async () => (await import("./redis.ts")).redisKind,
};

async function knownKind(scheme: string): Promise<ServedKind | undefined> {
  return Object.hasOwn(KINDS, scheme) ? KINDS[scheme]!() : undefined;
}

export interface StoreAddress {
  readonly url: URL;
  readonly kind: ServedKind;
}

/** Rejects with STORE_ADDRESS. */
export async function parseStoreAddress(text: string): Promise<StoreAddress> {
  const [, module, own] = OF_MODULE.exec(text) ?? [];
  const address = (own ?? text).trim();
  const scheme = schemeOf(address);
  const kind = module === undefined ? await knownKind(scheme) : await loadOwnKind(module);
  if (!kind?.schemes.includes(scheme) || !address.startsWith(`${scheme}://`)) {
    const known = (kind?.schemes ?? Object.keys(KINDS)).map((name) => `${name}://`);
    const what = `is not a store address that ${module ?? "ringbench"} supports`;
    let cure = `use HOST:PORT with one of the prefixes ${known.join(", ")}`;
    if (module === undefined) {
      const [, spelling] = OTHER_SPELLINGS.find(([begins]) => begins.test(address)) ?? [];
      cure = spelling ?? `${cure}, or MODULE#ADDRESS for a custom adapter`;
    }
    throw new StoreError("STORE_ADDRESS", `${placeIn(address)} ${what}; ${cure}`);
  }
  const url = readAddress(address, kind, module !== undefined);
  // The password can come from the environment, because other users of the machine can see
  // command-line arguments.
  const password = process.env[PASSWORD_VARIABLE];
  if (url.password === "" && password !== undefined) url.password = password;
  return { url, kind };
}

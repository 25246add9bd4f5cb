// The forms in which a user names an external database.

/** The databases that ringbench can start on this machine. */
export const LOCAL_STORES = ["redis", "etcd", "postgres", "cassandra"] as const;
export type LocalStore = (typeof LOCAL_STORES)[number];

/** Whether `--store` names a database to start, rather than the address of a running one. */
export function isLocalStoreName(store: string): store is LocalStore {
  return LOCAL_STORES.includes(store as LocalStore);
}

export function isCassandraAddress(target: string): boolean {
  return target.startsWith("cassandra://");
}

/**
 * Returns the URL scheme of an address: "redis" for both redis://HOST and ./mine.ts#redis://HOST.
 */
export function parseScheme(address: string): string {
  return /(?:^|#)([a-z][a-z0-9+-]*):\/\//.exec(address)?.[1] ?? "";
}

/** Matches MODULE#ADDRESS, where the module is a custom adapter: ./mine.ts#mine://127.0.0.1:7000 */
export const MODULE_ADDRESS_PATTERN = /^((?:file:)?[^#:]+)#(.+)$/;

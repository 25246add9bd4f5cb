// The settings of the table (table.ts) for stores that are not ours: databases and rivals.

import { z } from "zod";
import { as, choice, count, oneOrMore, settings } from "./kinds.ts";
import { setting } from "./setting.ts";
import { LOCAL_STORES } from "./store-addresses.ts";

export const store = settings({
  as,
  address: setting(z.string().exactOptional(), {
    flag: "--store <address>",
    text:
      "Address of a running database, such as redis://HOST:PORT " +
      "(docs/guides/stores.md). Passwords are not stored.",
  }),
  start: setting(choice("store", LOCAL_STORES).exactOptional(), {
    text: "Database to start on this machine for each run: redis, etcd, postgres, cassandra.",
  }),
  nodes: setting(oneOrMore(count({ min: 1, max: 10 })).exactOptional(), {
    text:
      "With `start`: the number of servers that accept writes. 3 or " +
      "more Redis servers form a cluster.",
    default: "1",
  }),
  replicas: setting(oneOrMore(count({ min: 0, max: 6 })).prefault(0), {
    text: "With `start`: the number of replicas of each of those servers.",
  }),
  reads: setting(oneOrMore(z.string()).exactOptional(), {
    flag: "--read-level <level>",
    text: "Consistency level of reads, using the database's own name for it.",
    default: "the first level that the database supports",
  }),
  writes: setting(oneOrMore(z.string()).exactOptional(), {
    flag: "--write-level <level>",
    text: "Consistency level of writes, using the database's own name for it.",
    default: "the first level that the database supports",
  }),
}).refine(({ address, start }) => (address === undefined) !== (start === undefined), {
  message: "specify either the `address` of a running database or `start`, but not both",
});

export interface StoreAddressFlags {
  readonly store?: string;
  readonly reads?: string;
  readonly writes?: string;
}

/** Extracts the address and consistency levels of the first database in the settings. */
export function getStoreAddressFlags(settings: {
  readonly store?: readonly z.output<typeof store>[];
}): StoreAddressFlags {
  const { address, reads, writes } = settings.store?.[0] ?? {};
  return {
    ...(address === undefined ? {} : { store: address }),
    ...(reads && { reads: reads[0]! }),
    ...(writes && { writes: writes[0]! }),
  };
}

/** The one rival that needs no permission to run. */
export const DB_BENCH = "db_bench";

export const rival = settings({
  as,
  command: setting(z.string().min(1), {
    text:
      "A program that accepts db_bench's flags, compared with the engines " +
      "(docs/guides/rivals.md). Any but `db_bench` requires --allow-commands.",
  }),
  cache: setting(z.union([z.string(), z.number()]).transform(String).exactOptional(), {
    text: "Size of the program's cache, or `default` for db_bench's own.",
    default: "`cache`",
  }),
}).refine(({ command, cache }) => cache !== "default" || command === DB_BENCH, {
  message: "only db_bench reports its default cache size; specify a size",
  path: ["cache"],
});

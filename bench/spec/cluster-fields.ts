// The fields that configure an in-process cluster and its requests. They are a subset of the
// settings of an experiment file, with the same meanings. plan/parse-clusters.ts turns them into
// clusters.

import type { AcceptedSettings } from "./fields.ts";

const LIST = { isList: true } as const;

/** A command spreads these into the settings of its SpecFields. */
export const CLUSTER_SETTINGS: AcceptedSettings = {
  "cluster.nodes": { defaultDescription: "no cluster" },
  keyspace: {},
  consistency: {},
  "consistency.level": LIST,
  "consistency.r": LIST,
  "consistency.w": LIST,
};

export const REQUEST_FIELDS = ["r", "w", "level", "fanOut", "hedge", "repair", "digests"] as const;
export const CLUSTER_FIELDS = ["nodes", "n", "conflicts"] as const;

export type ClusterSpec = Readonly<
  Partial<Record<(typeof REQUEST_FIELDS | typeof CLUSTER_FIELDS)[number], string>>
>;

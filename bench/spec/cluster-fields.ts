// The fields that configure an in-process cluster and its requests. They are a subset of the
// settings of an experiment file, with the same meanings. plan/parse-clusters.ts turns them into
// clusters.

import type { YcsbLevels } from "../../workloads/ycsb/core-settings.ts";
import type { WarningSink } from "../system/usage.ts";
import type { AcceptedSettings, Spec } from "./fields.ts";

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

/**
 * Returns the fields that stand for the consistency properties of a YCSB file. The user's own
 * levels win.
 */
export function toLevelFlags({ read, write }: YcsbLevels, spec: object, sink: WarningSink): Spec {
  const has = (...names: string[]) => names.some((name) => name in spec);
  if ((read ?? write) === undefined) return {};
  if (!has("nodes", "cluster", "store")) {
    sink.warn("a single engine has no consistency levels; to use the file's, add --nodes");
    return {};
  }
  const isFree = has("nodes", "cluster") && !has("r", "w", "level", "consistency");
  return {
    ...(has("store") && read && !has("readLevel") && { readLevel: read }),
    ...(has("store") && write && !has("writeLevel") && { writeLevel: write }),
    ...(isFree && { r: read ?? "QUORUM", w: write ?? "QUORUM" }),
  };
}

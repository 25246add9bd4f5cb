// Describes the effect of one lost node on a quorum setting. The effect follows from the setting,
// and is the same whichever node is lost.

import type { ClusterSettings, Row } from "../../model/result.ts";
import { countRequiredReplies } from "./acknowledgements.ts";

export interface NodeLossEffect {
  readonly servesReads: boolean;
  readonly servesWrites: boolean;
  /** Whether every acknowledged write has a copy on another node. */
  readonly keepsWrites: boolean;
}

/** Returns undefined if the row does not say how many replicas its requests wait for. */
export function findNodeLossEffect({ cluster }: Row): NodeLossEffect | undefined {
  if (cluster === undefined) return undefined;
  const r = countRequiredReplies(cluster, "r");
  const w = countRequiredReplies(cluster, "w");
  if (r === undefined || w === undefined) return undefined;
  const { level, readLevel = level, writeLevel = level, pr = 0, pw = 0 } = cluster;
  return {
    servesReads: pr < cluster.n && hasSpareReplica(cluster, r, readLevel),
    servesWrites: pw < cluster.n && hasSpareReplica(cluster, w, writeLevel),
    keepsWrites: Math.max(w, pw) > 1,
  };
}

function hasSpareReplica(cluster: ClusterSettings, required: number, level = ""): boolean {
  const { n, nodes, sloppy, replicas = { all: n } } = cluster;
  const awaited = (level.startsWith("LOCAL_") && cluster.clientCentres) || Object.keys(replicas);
  const fewestInCentre = Math.min(...awaited.flatMap((dc) => replicas[dc] || []));
  if (level === "LOCAL_ONE") return fewestInCentre > 1;
  if (level === "LOCAL_QUORUM" || level === "EACH_QUORUM") return fewestInCentre > 2;
  // In a sloppy quorum, any node can stand in for a replica.
  return required < (sloppy ? nodes : n);
}

export function survivesNodeLoss(effect: NodeLossEffect | undefined): boolean {
  return effect?.servesReads === true && effect.servesWrites && effect.keepsWrites;
}

/** Returns one or two sentences, whose "it" is the setting. */
export function describeNodeLoss(effect: NodeLossEffect, unit = "node"): string {
  const { servesReads, servesWrites, keepsWrites } = effect;
  const [served, failing] = servesReads ? ["reads", "writes"] : ["writes", "reads"];
  let requests = `it still serves ${served}, but ${failing} fail`;
  if (servesReads === servesWrites)
    requests = servesReads ? "it still serves reads and writes" : "its reads and writes fail";
  const writes = keepsWrites ? "That loss destroys no" : "It can lose";
  return `If one ${unit} is lost, ${requests}. ${writes} acknowledged writes.`;
}

// Settings for target `computed`, which evaluates an algorithm without running a store. There is
// one group of settings per kind of computation.

import type { z } from "zod";
import { LATENCY_MODEL_NAMES } from "../staleness/latency-model.ts";
import { REPLICAS_MAX } from "../staleness/prediction.ts";
import { choice, count, type OneOfEach, oneOrMore, settings } from "./kinds.ts";
import { setting } from "./setting.ts";

export const placement = settings({
  strategy: setting(
    oneOrMore(choice("strategy", ["plain-random", "random-tokens", "fixed-partitions"])),
    {
      text:
        "How keys are placed on nodes: fixed-partitions and random-tokens as in a cluster " +
        "(docs/cluster/ring.md), or plain-random, with all tokens drawn at random.",
    },
  ),
  nodes: setting(oneOrMore(count({ min: 3, max: 1000 })).prefault(30), {
    text: "Number of nodes in the ring. Each key has 3 replicas.",
  }),
  tokens: setting(oneOrMore(count({ min: 1, max: 1000 })).prefault(16), {
    text: "Tokens per node. With fixed-partitions, the total is rounded up to a power of two.",
  }),
  rings: setting(oneOrMore(count({ min: 1, max: 1000 })).prefault(1), {
    text: "Number of rings that each run averages over.",
  }),
});

export const detection = settings({
  protocol: setting(oneOrMore(choice("protocol", ["ringbench", "swim"])), {
    text:
      "Failure detection protocol: ringbench, which the nodes use " +
      "(docs/cluster/membership.md), or swim, with one indirect probe and fixed timeouts " +
      "as in the SWIM paper.",
  }),
  members: setting(oneOrMore(count({ min: 3, max: 100 })).prefault(16), {
    text: "Number of members, simulated in virtual time.",
  }),
  lossPercent: setting(oneOrMore(count({ min: 0, max: 50 })).prefault(0), {
    text: "Percentage of messages that are lost.",
  }),
  periods: setting(oneOrMore(count({ min: 1, max: 100_000 })).prefault(100), {
    text: "Number of protocol periods without failures, during which false positives are counted.",
  }),
  stops: setting(oneOrMore(count({ min: 0, max: 10_000 })).prefault(100), {
    text: "Number of member failures injected after those periods, one at a time.",
  }),
});

const replicas = oneOrMore(count({ min: 1, max: REPLICAS_MAX }));

export const staleness = settings({
  latency: setting(oneOrMore(choice("model", LATENCY_MODEL_NAMES)), {
    text: "Message latency model: lan, lnkd-ssd, lnkd-disk, ymmr or wan (docs/concepts/pbs.md).",
  }),
  n: setting(replicas.prefault(3), { text: "Number of replicas per key." }),
  r: setting(replicas.prefault(1), { text: "Number of replicas that must respond to a read." }),
  w: setting(replicas.prefault(1), { text: "Number of replicas that must acknowledge a write." }),
});

export type PlacementSettings = OneOfEach<z.output<typeof placement>>;
export type DetectionSettings = OneOfEach<z.output<typeof detection>>;
type StalenessSettings = OneOfEach<z.output<typeof staleness>>;

/** The computation that a single run performs, with its settings. */
export type Computation =
  | ({ readonly kind: "placement" } & PlacementSettings)
  | ({ readonly kind: "detection" } & DetectionSettings)
  | ({ readonly kind: "staleness" } & StalenessSettings);

// What target `computed` computes, without any store: a group of settings for each.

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
        "(docs/ring.md), or plain-random, with all tokens drawn at random.",
    },
  ),
  nodes: setting(oneOrMore(count({ min: 3, max: 1000 })).prefault(30), {
    text: "Nodes of the ring. Each key has 3 replicas.",
  }),
  tokens: setting(oneOrMore(count({ min: 1, max: 1000 })).prefault(16), {
    text: "Tokens of each node. Partitions are as many or more, since they are a power of two.",
  }),
  rings: setting(oneOrMore(count({ min: 1, max: 1000 })).prefault(1), {
    text: "Rings of which a run gives the mean.",
  }),
});

export const detection = settings({
  protocol: setting(oneOrMore(choice("protocol", ["ringbench", "swim"])), {
    text:
      "How members find out who has stopped: ringbench as nodes do (docs/membership.md), or swim " +
      "with one helper and fixed timeouts, as in its paper.",
  }),
  members: setting(oneOrMore(count({ min: 3, max: 100 })).prefault(16), {
    text: "Members, in virtual time.",
  }),
  lossPercent: setting(oneOrMore(count({ min: 0, max: 50 })).prefault(0), {
    text: "Part of the messages that are lost.",
  }),
  periods: setting(oneOrMore(count({ min: 1, max: 100_000 })).prefault(100), {
    text: "Protocol periods in which nobody stops, and mistakes are counted.",
  }),
  stops: setting(oneOrMore(count({ min: 0, max: 10_000 })).prefault(100), {
    text: "How often a member stops after that, one at a time.",
  }),
});

const replicas = oneOrMore(count({ min: 1, max: REPLICAS_MAX }));

export const staleness = settings({
  latency: setting(oneOrMore(choice("model", LATENCY_MODEL_NAMES)), {
    text: "Latencies of messages: lan, lnkd-ssd, lnkd-disk, ymmr or wan (docs/pbs.md).",
  }),
  n: setting(replicas.prefault(3), { text: "Replicas of a key." }),
  r: setting(replicas.prefault(1), { text: "Replicas that must answer a read." }),
  w: setting(replicas.prefault(1), { text: "Replicas that must answer a write." }),
});

export type PlacementSettings = OneOfEach<z.output<typeof placement>>;
export type DetectionSettings = OneOfEach<z.output<typeof detection>>;
type StalenessSettings = OneOfEach<z.output<typeof staleness>>;

/** What one run computes. */
export type Computation =
  | ({ readonly kind: "placement" } & PlacementSettings)
  | ({ readonly kind: "detection" } & DetectionSettings)
  | ({ readonly kind: "staleness" } & StalenessSettings);

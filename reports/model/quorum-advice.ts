// The recommendation of `quorum` as data, which a report shows without evaluating it again.

import { z } from "zod";

const latencySchema = z.object({ p50: z.number(), p99: z.number() });

const checkedSettingSchema = z.object({
  /** The index of the setting's run in the result's `rows`. */
  row: z.int().nonnegative(),
  /**
   * A `near-tie` meets all requirements with nearly the lowest latency. A setting is `undecided` if
   * a longer run may show that it meets them.
   */
  status: z.enum(["recommended", "near-tie", "qualifies", "undecided", "rejected"]),
  /** Present on the setting that comes closest, if none is recommended. */
  isClosest: z.literal(true).optional(),
  /** Present on the settings that the answer across engines and numbers of nodes recommends. */
  isOverallChoice: z.literal(true).optional(),
  /** If no setting qualifies and this is the best for a trade-off: what the user must accept. */
  concession: z.string().optional(),
  /** The worst of the runs with killed nodes: the highest p99 of the requests that have a limit. */
  outage: z.object({ p99Ns: z.number(), isOverloaded: z.boolean() }).optional(),
  /** The requirements that the setting is not certain to meet. */
  misses: z.array(
    z.object({
      kind: z.enum([
        "read-p99",
        "write-p99",
        "staleness",
        "lost-updates",
        "survival",
        "durability",
        "overload",
        "check",
      ]),
      text: z.string(),
    }),
  ),
  /** The latencies that were checked: those of all reads, and of all writes. */
  readLatencyNs: latencySchema,
  writeLatencyNs: latencySchema,
  /**
   * Present if the setting was checked with another client than that of its row. The latencies and
   * `outage` are then that client's too.
   */
  client: z
    .object({
      /** For example, `a client without digests`. */
      name: z.string(),
      opsPerSec: z.number(),
      isOverloaded: z.boolean(),
      /** From 0 to 1; absent if no read was checked. */
      staleFraction: z.number().optional(),
      /** The same in the run with a partition, if there was one. */
      partitionedStaleFraction: z.number().optional(),
    })
    .optional(),
  /** The weight of the reads' median, 0 to 1. Earlier releases weighted both equally. */
  readShare: z.number().optional(),
  /** Whether every read is guaranteed to see all writes acknowledged before it. */
  promisesFresh: z.boolean(),
  /** Whether acknowledged writes survive the losses that requests must survive. */
  isDurable: z.boolean(),
});

export const quorumAdviceSchema = z.object({
  /** A sentence with the engines, conflict policies and durability of the whole result. */
  cluster: z.string().optional(),
  /** Each requirement in words. */
  requirements: z.array(z.string()),
  /** The requirements that are upper limits. `staleFraction` is from 0 to 1. */
  limits: z.object({
    readP99Ns: z.number().optional(),
    writeP99Ns: z.number().optional(),
    staleFraction: z.number().optional(),
  }),
  settings: z.array(checkedSettingSchema),
  /** Sentences that go with the recommendation, such as what the loss of a node does to it. */
  caveats: z.array(z.string()).optional(),
});

export type StoredQuorumAdvice = z.infer<typeof quorumAdviceSchema>;
export type CheckedSetting = z.infer<typeof checkedSettingSchema>;

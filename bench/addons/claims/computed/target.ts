// The target `computed`.

import type { Target } from "../../../target.ts";

const GROUPS = ["placement", "detection", "staleness"];

/** Fixed cost of a run. */
const COMPUTING_MS = 300;
/** Time to place one token on a hash ring. */
const TOKEN_MS = 0.01;
/** Time for the default number of samples of a staleness prediction. */
const SAMPLES_MS = 1000;
/** Time to simulate one period of the membership protocol for one member, without message loss. */
const PERIOD_MS = 0.05;
/** Number of protocol periods that it takes to stop a member and restart it. */
const STOP_PERIODS = 15;

export const COMPUTED_TARGET: Target = {
  summary: "a metric of an algorithm, without a store",
  store: "none",
  place: "nowhere",
  settings: GROUPS,
  requires: { anyOf: GROUPS, text: "`placement`, `detection` or `staleness`" },
  findProblem: async ({ computed }) => (await import("./plan.ts")).checkComputation(computed!),
  estimateMs(run) {
    const computed = run.computed!;
    if (computed.kind === "placement") {
      const { nodes, tokens, rings } = computed;
      return COMPUTING_MS + nodes * tokens * rings * TOKEN_MS;
    }
    if (computed.kind === "staleness") return COMPUTING_MS + SAMPLES_MS;
    const { members, periods, stops } = computed;
    return COMPUTING_MS + members * (periods + stops * STOP_PERIODS) * PERIOD_MS;
  },
  async compute(run, progress) {
    return (await import("./execute-computed.ts")).executeComputed(run, progress);
  },
};

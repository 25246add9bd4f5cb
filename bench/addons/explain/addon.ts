// `--explain`: profiles extra runs, to show where the time goes and what causes a regression.

import type { Addon } from "../../addon.ts";

export const EXPLAIN_ADDON: Addon = {
  extraTrials: () => import("./explain-trials.ts"),
  instrument: () => import("./instrument.ts"),
  regressionExplainer: () => import("./gate/ab-explanation.ts"),
};

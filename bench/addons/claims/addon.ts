// Checks claims, reruns results to compare them, and computes the metrics that need no store.

import type { Addon } from "../../addon.ts";
import { COMPUTED_TARGET } from "./computed/target.ts";

export const CLAIMS_ADDON: Addon = {
  claims: () => import("./experiment-claims.ts"),
  rerunner: () => import("./rerun/rerun.ts"),
  resultReader: () => import("./reevaluate.ts"),
  targets: { computed: COMPUTED_TARGET },
};

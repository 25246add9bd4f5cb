// Checks the claims of an experiment, and computes the metrics that need no store.

import type { Addon } from "../../addon.ts";
import { COMPUTED_TARGET } from "./computed/target.ts";

export const CLAIMS_ADDON: Addon = {
  targets: { computed: COMPUTED_TARGET },
};

// Checks the claims of an experiment, and computes the metrics that need no store.

import type { Addon } from "../../addon.ts";

export const CLAIMS_ADDON: Addon = {};

// Reads the output of other benchmark tools, for the gate and the report.

import type { Addon } from "../../addon.ts";

export const TOOLS_ADDON: Addon = {};

// Programs with db_bench's flags and output, as targets.

import type { Addon } from "../../addon.ts";

export const RIVALS_ADDON: Addon = {};

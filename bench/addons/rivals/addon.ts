// Programs with db_bench's flags and output, as rivals of the engines.

import type { Addon } from "../../addon.ts";

export const RIVALS_ADDON: Addon = {
  async rivals() {
    const { checkRival, findRivals } = await import("./plan.ts");
    const { executeRivalTrial } = await import("./rival-target.ts");
    return { findRivals, checkRival, executeRivalTrial };
  },
};

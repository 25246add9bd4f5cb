// Divides an experiment among machines, and merges their journals.

import type { Addon } from "../../addon.ts";

export const SHARDS_ADDON: Addon = {
  planDivider: async () => {
    const { applySplit } = await import("./split.ts");
    const { describeBlocks } = await import("./shard.ts");
    return { applySplit, describeBlocks };
  },
  shardFlags: () => import("./flags.ts"),
};

// Divides an experiment among machines, and merges their journals.

import type { Addon } from "../../addon.ts";

export const SHARDS_ADDON: Addon = {};

// The list of add-ons. No other file of the core may import one.

import type { Addon } from "./addon.ts";
import { CHARTS_ADDON } from "./addons/charts/addon.ts";
import { CHECK_HISTORY_ADDON } from "./addons/check-history/addon.ts";
import { CLAIMS_ADDON } from "./addons/claims/addon.ts";
import { DATABASES_ADDON } from "./addons/databases/addon.ts";
import { EXPLAIN_ADDON } from "./addons/explain/addon.ts";
import { GENERATE_ADDON } from "./addons/generate/addon.ts";
import { HLOG_ADDON } from "./addons/hlog/addon.ts";
import { PUBLISH_ADDON } from "./addons/publish/addon.ts";
import { RIVALS_ADDON } from "./addons/rivals/addon.ts";
import { SHARDS_ADDON } from "./addons/shards/addon.ts";
import { TOOLS_ADDON } from "./addons/tools/addon.ts";
import { TRACE_ADDON } from "./addons/trace/addon.ts";
import { YCSB_ADDON } from "./addons/ycsb/addon.ts";

export const ADDONS: readonly Addon[] = [
  CHARTS_ADDON,
  CHECK_HISTORY_ADDON,
  // Before the claims, so that the target without a store is listed last.
  DATABASES_ADDON,
  CLAIMS_ADDON,
  EXPLAIN_ADDON,
  GENERATE_ADDON,
  HLOG_ADDON,
  PUBLISH_ADDON,
  RIVALS_ADDON,
  SHARDS_ADDON,
  TOOLS_ADDON,
  TRACE_ADDON,
  YCSB_ADDON,
];

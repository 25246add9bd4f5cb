// The list of add-ons. No other file of the core may import one.

import type { Addon } from "./addon.ts";
import { CERTS_ADDON } from "./addons/certs/addon.ts";
import { CHARTS_ADDON } from "./addons/charts/addon.ts";
import { CHECK_HISTORY_ADDON } from "./addons/check-history/addon.ts";
import { CLAIMS_ADDON } from "./addons/claims/addon.ts";
import { DATABASES_ADDON } from "./addons/databases/addon.ts";
import { EXPLAIN_ADDON } from "./addons/explain/addon.ts";
import { GENERATE_ADDON } from "./addons/generate/addon.ts";
import { HLOG_ADDON } from "./addons/hlog/addon.ts";
import { PUBLISH_ADDON } from "./addons/publish/addon.ts";
import { REPAIR_ADDON } from "./addons/repair/addon.ts";
import { RIVALS_ADDON } from "./addons/rivals/addon.ts";
import { SHARDS_ADDON } from "./addons/shards/addon.ts";
import { SIM_ADDON } from "./addons/sim/addon.ts";
import { TOOLS_ADDON } from "./addons/tools/addon.ts";
import { TRACE_ADDON } from "./addons/trace/addon.ts";
import { YCSB_ADDON } from "./addons/ycsb/addon.ts";

/** The help lists commands in this order, and errors list targets in it. */
export const ADDONS: readonly Addon[] = [
  YCSB_ADDON,
  TRACE_ADDON,
  DATABASES_ADDON,
  RIVALS_ADDON,
  CLAIMS_ADDON,
  EXPLAIN_ADDON,
  SHARDS_ADDON,
  TOOLS_ADDON,
  SIM_ADDON,
  CHECK_HISTORY_ADDON,
  CHARTS_ADDON,
  PUBLISH_ADDON,
  CERTS_ADDON,
  REPAIR_ADDON,
  HLOG_ADDON,
  GENERATE_ADDON,
];

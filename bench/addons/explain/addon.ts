// `--explain`: profiles further trials, and says where their time went.

import type { Addon } from "../../addon.ts";

export const EXPLAIN_ADDON: Addon = {};

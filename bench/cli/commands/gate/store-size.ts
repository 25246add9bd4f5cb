// Reads the measured command of `gate ab`, so that the gate can size its stores.

import { CommanderError } from "commander";
import { ClusterError } from "../../../../cluster/errors.ts";
import { ENGINES_FIELDS, parseSuiteRequest } from "../../../methods/engines/spec.ts";
import { expandWorkloadFlag } from "../../../methods/engines/workload-flag.ts";
import {
  chooseStoreSize,
  type DefaultStores,
  type StoreSize,
} from "../../../methods/gate/alternation/run-length.ts";
import type { MetricRequest } from "../../../methods/gate/verdict/metric-request.ts";
import type { Spec } from "../../../spec/fields.ts";
import { computeMeanBytes } from "../../../spec/value-size.ts";
import { BUILT_IN_WORKLOADS } from "../../../spec/workload-source.ts";
import { UsageError } from "../../../system/usage.ts";
import { readSpec } from "../../flags/spec-flags.ts";
import { defineEnginesFlags } from "../engines/flags.ts";

/** These fields set the size of a store or a record, or add a cache that `--cache` does not set. */
const SIZING_FIELDS = ["records", "trace", "property", "memory", "store"];

/** Returns undefined if the command stays as it is. An experiment has the size of its file. */
export function sizeMeasuredStores(
  [name, ...flags]: readonly string[],
  wanted: readonly MetricRequest[] | undefined,
): StoreSize | undefined {
  if (name !== "engines") return undefined;
  const command = defineEnginesFlags()
    .exitOverride()
    .configureOutput({ outputError: () => {} });
  try {
    // A flag that only the ringbench of the versions knows may set a size.
    if (command.parseOptions(flags).unknown.length > 0) return undefined;
    const stores = readDefaultStores(readSpec(command, ENGINES_FIELDS.all));
    return stores && chooseStoreSize(stores, wanted);
  } catch (error) {
    // The first run reports a mistake.
    const mistakes = [CommanderError, UsageError, ClusterError];
    if (mistakes.some((type) => error instanceof type)) return undefined;
    throw error;
  }
}

/** Returns undefined if the user has set the size. */
function readDefaultStores(given: Spec): DefaultStores | undefined {
  const names = String(given.workload ?? given.benchmarks ?? "").match(/[^,\s]+/g) ?? [];
  // A file may give a size, and each version reads its own copy.
  const hasFile = names.some((name) => !BUILT_IN_WORKLOADS.includes(name));
  if (hasFile || SIZING_FIELDS.some((name) => name in given)) return undefined;
  // A user's engine may not exist until its version is built.
  const spec = expandWorkloadFlag({ ...given, engines: "null", setting: [] }, { warn: () => {} });
  const { part, benchmarks } = parseSuiteRequest(spec);
  // The operations of a fill are its size, and each delete needs a record.
  const isCounted = "operations" in given && benchmarks.some((name) => /^(?:fill|del)/.test(name));
  if (isCounted || part.rival !== undefined) return undefined;
  const { records, value } = part.workload[0]!;
  const cacheBytes = Math.max(...part.cache);
  const hasSettings = "setting" in given || String(given.engines).includes("=");
  const isCacheFixed = hasSettings || "cache" in given || "cacheBytes" in given;
  const valueBytes = Math.min(...value.map(computeMeanBytes));
  return { records: records[0]!, valueBytes, cacheBytes, isCacheFixed };
}

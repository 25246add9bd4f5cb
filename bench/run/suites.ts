// All benchmark suites: db_bench, YCSB's core workloads A to F, and the other named workload
// patterns (workloads/catalogue.ts).

import { PATTERNS } from "../../workloads/catalogue.ts";
import { PRESETS } from "../../workloads/ycsb/presets.ts";
import type { RunWorkload } from "../plan/planned-run.ts";
import { dbBenchSuite } from "./db-bench-suite.ts";
import type { Suite } from "./suite.ts";

/** Creates a suite of these workloads, which all run by default. */
function createWorkloadSuite(name: string, workloads: readonly { readonly name: string }[]): Suite {
  const names = workloads.map((workload) => workload.name);
  return {
    name,
    benchmarks: names,
    defaults: names,
    defaultValueBytes: 1000,
    // The warm-up runs the workload's own operations, including writes. The text is stored in
    // results.
    warmupScope: "the workload's own mix, its updates and inserts too",
    plan({ benchmarks, workload }, index) {
      const name = benchmarks[index]!;
      const properties = resolveProperties(workload.properties, benchmarks, name);
      return { workload: { ...workload, name, properties } };
    },
  };
}

/** Returns the common properties, overridden by those prefixed with this benchmark's name. */
function resolveProperties(
  properties: RunWorkload["properties"],
  benchmarks: readonly string[],
  name: string,
): Record<string, string> {
  const given = Object.entries(properties);
  const hasPrefix = (benchmark: string, property: string) => property.startsWith(`${benchmark}.`);
  const common = given.filter(
    ([property]) => !benchmarks.some((each) => hasPrefix(each, property)),
  );
  const specific = given.filter(([property]) => hasPrefix(name, property));
  const unprefixed = specific.map(([property, value]) => [property.slice(name.length + 1), value]);
  return Object.fromEntries([...common, ...unprefixed]);
}

/** The suite of a comparison whose benchmarks are all workload files. No flag selects it. */
export const FILES_SUITE = createWorkloadSuite("workload files", []);

/** All suites, in the order of `--help`. */
export const SUITES: readonly Suite[] = [
  dbBenchSuite,
  createWorkloadSuite("ycsb", PRESETS),
  createWorkloadSuite("patterns", PATTERNS),
];

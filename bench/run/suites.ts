// All benchmark suites: db_bench, YCSB's core workloads A to F, and the other named workload
// patterns (workloads/catalogue.ts).

import { PATTERNS } from "../../workloads/catalogue.ts";
import { PRESETS } from "../../workloads/ycsb/presets.ts";
import type { RunWorkload } from "../plan/planned-run.ts";
import { dbBenchSuite } from "./db-bench-suite.ts";
import type { Suite } from "./suite.ts";

/** Creates a suite of these workloads, which all run by default. */
function workloadSuite(name: string, workloads: readonly { readonly name: string }[]): Suite {
  const names = workloads.map((workload) => workload.name);
  return {
    name,
    benchmarks: names,
    defaults: names,
    defaultValueBytes: 1000,
    warmupScope: "the workload's own mix, its updates and inserts too",
    plan({ benchmarks, workload }, place) {
      const name = benchmarks[place]!;
      const properties = propertiesOf(workload.properties, benchmarks, name);
      return { workload: { ...workload, name, properties } };
    },
  };
}

/** Returns the common properties, overridden by those prefixed with this benchmark's name. */
function propertiesOf(
  properties: RunWorkload["properties"],
  benchmarks: readonly string[],
  name: string,
): Record<string, string> {
  const given = Object.entries(properties);
  const isOf = (benchmark: string, property: string) => property.startsWith(`${benchmark}.`);
  const common = given.filter(([property]) => !benchmarks.some((each) => isOf(each, property)));
  const own = given.filter(([property]) => isOf(name, property));
  const bare = own.map(([property, value]) => [property.slice(name.length + 1), value]);
  return Object.fromEntries([...common, ...bare]);
}

/** All suites, in the order of `--help`. */
export const SUITES: readonly Suite[] = [
  dbBenchSuite,
  workloadSuite("ycsb", PRESETS),
  workloadSuite("patterns", PATTERNS),
];

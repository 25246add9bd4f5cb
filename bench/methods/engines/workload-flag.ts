// Rewrites `engines --workload`, and the flags of the traffic, to the fields that select
// benchmarks: `suite`, `benchmarks`, `trace` and `property`. A result therefore records the
// content of a YCSB file, not its path.

import { AGEING, findAgeingPhase } from "../../../workloads/ageing/phases.ts";
import { CORE_NAME_PREFIX } from "../../../workloads/catalogue.ts";
import { toLevelFlags } from "../../spec/cluster-fields.ts";
import type { Spec } from "../../spec/fields.ts";
import { expandData, expandTraffic, explainBareOnes } from "../../spec/traffic-fields.ts";
import {
  checkDistinctNames,
  mergeLevels,
  mergeSizes,
  parseWorkloadFlag,
  type WorkloadSource,
} from "../../spec/workload-source.ts";
import { parseList, UsageError, type WarningSink } from "../../system/usage.ts";
import { dbBenchSuite, SUITES } from "./suites.ts";

/** Returns a spec without `workload` and the flags of the traffic. Throws UsageError. */
export function expandWorkloadFlag(given: Spec, sink: WarningSink): Spec {
  const mixed = expandTraffic(given, ["workload", "benchmarks", "trace", "suite"]);
  for (const line of explainBareOnes(given)) sink.warn(line);
  const spec = selectBenchmarks(mixed, sink);
  if (spec.data !== undefined && spec.trace !== undefined)
    throw new UsageError("the trace defines the records; remove --data");
  const suite = SUITES.find(({ name }) => name === spec.suite) ?? dbBenchSuite;
  return expandData(spec, String(suite.defaultValueBytes));
}

function selectBenchmarks({ workload, ...spec }: Spec, sink: WarningSink): Spec {
  if (workload === undefined) return spec;
  const older = ["benchmarks", "trace"].find((name) => name in spec);
  if (older !== undefined) {
    throw new UsageError(`--workload and --${older} both select workloads; list all in --workload`);
  }
  if (workload === AGEING) return { suite: AGEING, ...spec };
  const overrides = (spec.property ?? []) as readonly string[];
  const values = parseList("--workload", String(workload));
  // A property with the name of a benchmark as its prefix is not one of YCSB's.
  const prefixes = [CORE_NAME_PREFIX, ...values.map((name) => `${name}.`)];
  const common = overrides.filter((text) => !prefixes.some((prefix) => text.startsWith(prefix)));
  const sources = values.map((value) => parseWorkloadFlag(value, common));
  for (const line of sources.flatMap(({ warnings }) => warnings)) sink.warn(line);
  checkDistinctNames(sources);
  const property = sources.flatMap(({ kind, name, properties }) => {
    return kind === "ycsb" ? Object.entries(properties).map((x) => `${name}.${x.join("=")}`) : [];
  });
  const suite = spec.suite ?? findSuite(sources, spec);
  const trace = sources.find((source) => source.trace !== undefined)?.trace;
  return {
    ...mergeSizes(sources, { ...spec, ...(spec.data && { records: spec.data }) }),
    ...toLevelFlags(mergeLevels(sources), spec, sink),
    ...spec,
    ...(suite !== undefined && { suite }),
    benchmarks: sources.map(({ name }) => name).join(","),
    ...(trace !== undefined && { trace }),
    ...(property.length > 0 && { property: [...property, ...overrides] }),
  };
}

/** Returns undefined for the default suite, which also runs workload files on their own. */
function findSuite(sources: readonly WorkloadSource[], spec: Spec): string | undefined {
  if (sources.some(({ name }) => findAgeingPhase(name))) return AGEING;
  const [, ycsb, patterns] = SUITES;
  const others = sources.filter(({ name }) => !dbBenchSuite.benchmarks.includes(name));
  // mixgraph is the only benchmark of db_bench that is also a pattern.
  const own = sources.find((each) => !others.includes(each) && each.name !== "mixgraph");
  if (own !== undefined && others.length > 0) {
    throw new UsageError(
      `${own.given} shares its store with the other benchmarks of db_bench, so it cannot run ` +
        `beside ${others[0]!.given}; run them in separate commands`,
    );
  }
  const needsPattern = ["nodes", "store", "property"].some((name) => name in spec);
  if (own !== undefined || (others.length === 0 && !needsPattern)) return undefined;
  const named = sources.filter(({ kind }) => kind !== "code");
  if (named.length === 0) return undefined;
  const isYcsb = named.every(
    ({ kind, name }) => kind === "ycsb" || ycsb!.benchmarks.includes(name),
  );
  return (isYcsb ? ycsb : patterns)!.name;
}

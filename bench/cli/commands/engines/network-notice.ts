// Warns before `engines --nodes` compares consistency levels, which its nodes cannot do well.

import { isCatalogueName } from "../../../../workloads/catalogue.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import type { Spec } from "../../../spec/fields.ts";
import { startsRealNodes } from "../../../targets.ts";

export const NO_NETWORK =
  "these nodes share one thread and have no network, so a level that waits for more replicas may " +
  "even seem faster; to compare levels on node processes, run:";

/** The fields that mean the same in `quorum`. */
const SHARED_FIELDS = ["nodes", "n", "records", "operations", "rate", "memory"];

/** Returns the arguments of the `quorum` command; undefined unless the runs have several levels. */
export function planNetworkCommand(all: readonly PlannedRun[], spec: Spec): string[] | undefined {
  const runs = all.filter(startsRealNodes);
  const join = (read: (run: PlannedRun) => string | number | undefined) => {
    return [...new Set(runs.flatMap((run) => read(run) ?? []))].join();
  };
  const quorums = runs.map(({ cluster }) => JSON.stringify([cluster!.read, cluster!.write]));
  if (new Set(quorums).size < 2) return undefined;
  const [reads, writes] = (["read", "write"] as const).map((side) => {
    return join(({ cluster }) => cluster![side].level);
  });
  const isTied = runs.every(({ cluster }) => cluster!.read.level === cluster!.write.level);
  const flags = {
    engine: join(({ engine }) => engine),
    // Without levels, `quorum` measures every R and W.
    ...(isTied ? { level: reads } : { "read-level": reads, "write-level": writes }),
    // The benchmarks of db_bench only read or only write, so `quorum` refuses them.
    workload: join(
      ({ workload: { name, trace } }) => trace ?? (isCatalogueName(name) ? name : undefined),
    ),
    target: "processes",
    value: join(({ workload }) => (workload.trace ? undefined : workload.valueBytes)),
    clients: join(({ clients }) => clients),
    durability: join(({ durability }) => durability),
    conflicts: join(({ cluster }) => cluster!.conflicts),
    repair: runs[0]!.cluster!.repair,
    ...Object.fromEntries(SHARED_FIELDS.map((name) => [name, spec[name]])),
  };
  const given = Object.entries(flags).filter(([, value]) => value);
  return ["quorum", ...given.flatMap(([name, value]) => [`--${name}`, String(value)])];
}

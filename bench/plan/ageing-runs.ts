// Plans the phases of ageing (workloads/ageing/): their lengths, and the settings that they allow.

import {
  AGEING_BENCHMARKS,
  AGEING_SIZES,
  countPhaseOperations,
  findAgeingPhase,
} from "../../workloads/ageing/phases.ts";
import { isEmbedded } from "../targets.ts";
import type { RunSettings } from "./combinations.ts";
import type { PlannedRun } from "./planned-run.ts";
import type { Incompatibility } from "./settings-validator.ts";

/** The time after which a phase stops. More than the default records get more. */
const PHASE_SECONDS_MAX = 60;
const SEEK_SECONDS = 1;

type NamedRun = Pick<PlannedRun, "workload" | "sequence">;

function listBenchmarks({ workload, sequence }: NamedRun): readonly string[] {
  return sequence?.workloads ?? [workload.name];
}

/** Whether the run is a phase, or the compaction that follows some. */
export function isAgeingRun(run: NamedRun): boolean {
  return listBenchmarks(run).some(findAgeingPhase);
}

/** Returns other runs unchanged. A time that the user has given limits each phase. */
export function adaptToAgeing(run: PlannedRun): PlannedRun {
  const { workload } = run;
  const phase = findAgeingPhase(workload.name);
  if (phase === undefined) return run;
  const scale = Math.max(1, workload.records / AGEING_SIZES.records);
  const limitSeconds = workload.seconds ?? PHASE_SECONDS_MAX * scale;
  const operations = countPhaseOperations(phase, workload.records);
  const seconds = operations === 0 ? Math.min(limitSeconds, SEEK_SECONDS) : limitSeconds;
  return {
    ...run,
    finds: phase.condition === "empty" ? "empty" : "as-left",
    workload: { ...workload, operations, warmupOperations: 0, seconds },
  };
}

export function checkAgeing(run: RunSettings): Incompatibility | undefined {
  if (!isAgeingRun(run)) return undefined;
  const { workload, target, clients, cores = 1, offer, durability } = run;
  const names = listBenchmarks(run);
  const other = names.find((name) => !AGEING_BENCHMARKS.includes(name));
  const ordered = AGEING_BENCHMARKS.filter((name) => names.includes(name));
  const [property] = Object.keys(workload.properties);
  const isPaced = offer.kind !== "closed" || Object.keys(offer).length > 1;
  const hasOwnCount = ![0, workload.records].includes(workload.operations);
  const losesWrites = durability === "memory" && names.includes("age-reopen");
  const problems: readonly (readonly [at: string, text: string | false | undefined])[] = [
    ["name", (!isEmbedded(target) || run.rival) && "runs only on single engines"],
    ["name", other && `has its own keys, so it cannot run in one sequence with ${other}`],
    ["name", String(ordered) !== String(names) && `runs each phase once, as in ${ordered}`],
    ["clients", (clients > 1 || cores > 1) && "has one client; remove the clients and the cores"],
    ["rate", isPaced && "runs at full speed; remove the rate or the think time"],
    ["operations", hasOwnCount && "derives its operations from the records; remove the operations"],
    ["cold", run.cold && "keeps its store open; remove cold"],
    ["durability", losesWrites && "checks the writes after a kill; use durability os or stronger"],
    [property ?? "name", property && `has no properties; remove ${property}`],
  ];
  const [at, text] = problems.find(([, found]) => found) ?? [];
  return text ? { reason: `ageing ${text}`, at: at! } : undefined;
}

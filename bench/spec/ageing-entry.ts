// Gives the phases of ageing in an experiment the defaults that they have in `engines`.

import {
  AGEING,
  AGEING_BENCHMARKS,
  AGEING_SIZES,
  findAgeingPhase,
} from "../../workloads/ageing/phases.ts";

type Entry = Readonly<Record<string, unknown>>;

function toEntry(given: unknown): Entry {
  return typeof given === "string" ? { name: given } : ((given ?? {}) as Entry);
}

function isAgeingEntry(given: unknown): boolean {
  const names = [toEntry(given).name].flat().map(String);
  return names.some((name) => name === AGEING || findAgeingPhase(name) !== undefined);
}

/** The workload `ageing` stands for the sequence of all phases. */
export function withAgeingDefaults(part: Entry): Entry {
  const entries = [part.workload].flat();
  if (!entries.some(isAgeingEntry)) return part;
  const completed = entries.map((given) => {
    if (!isAgeingEntry(given)) return given;
    const entry = toEntry(given);
    const sequence = entry.name === AGEING && { name: AGEING_BENCHMARKS, sequence: true };
    return { records: AGEING_SIZES.records, value: AGEING_SIZES.valueBytes, ...entry, ...sequence };
  });
  const workload = Array.isArray(part.workload) ? completed : completed[0];
  const hasOwnLoad = part.load !== undefined || !entries.every(isAgeingEntry);
  return { ...part, workload, ...(!hasOwnLoad && { load: { clients: 1 } }) };
}

// Reads JSON formats in which one document has several results of a benchmark: repetitions within
// a process, or the results of several processes.

import { createJsonReader, type JsonFormat, type JsonRun, type Refuse } from "./json-documents.ts";
import { isMachineDetail, joinDetails } from "./machine-details.ts";
import type { ExternalRun, Reader } from "./reader.ts";

export interface RepeatedBenchmark extends Omit<JsonRun, "values"> {
  /** For each process, the values of each of its repetitions. */
  readonly processes: readonly (readonly JsonRun["values"][])[];
}

export interface RepeatingFormat extends Omit<JsonFormat, "readDocument"> {
  readDocument(
    value: unknown,
    refuse: Refuse,
  ): { benchmarks: RepeatedBenchmark[]; machine: Record<string, string | undefined> };
}

export function createRepeatingReader(format: RepeatingFormat): Reader {
  const { title, matches } = format;
  return {
    title,
    recognizes: createJsonReader({ title, matches, readDocument: () => [] }).recognizes,
    read(text, source) {
      const runs: ExternalRun[] = [];
      const machine: Record<string, string> = {};
      // The documents of a file may hold different benchmarks, so each counts its own processes.
      const processCounts = new Map<string, number>();
      let documentCount = 0;
      const readDocument = (value: unknown, refuse: Refuse) => {
        const document = format.readDocument(value, refuse);
        for (const [key, property] of Object.entries(document.machine)) {
          if (!property) continue;
          if (isMachineDetail(key)) machine[key] = joinDetails([machine[key], property])!;
          else if (machine[key] === undefined) machine[key] = property;
          else if (machine[key] !== property) refuse(`earlier results differ in ${key}`);
        }
        for (const { processes, ...benchmark } of document.benchmarks) {
          const identity = JSON.stringify([benchmark.name, benchmark.conditions]);
          let process = processCounts.get(identity) ?? 0;
          for (const repetitions of processes) {
            for (const values of repetitions) {
              runs.push({ ...benchmark, process, document: documentCount, values });
            }
            processCounts.set(identity, ++process);
          }
        }
        documentCount++;
        return [];
      };
      createJsonReader({ title, matches, readDocument }).read(text, source);
      return { runs, documentCount, ...(Object.keys(machine).length > 0 && { machine }) };
    },
  };
}

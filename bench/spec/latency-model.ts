// `--latency`: selects a latency model for messages between nodes, by name or from a file.

import { unknownName } from "../../workloads/nearest.ts";
import { LatencyFileError, readLatencies } from "../staleness/latency-file.ts";
import { LATENCY_MODEL_NAMES, type LatencyModel, namedModel } from "../staleness/latency-model.ts";
import { readInput } from "../system/input-file.ts";
import { UsageError } from "../system/usage.ts";

/** Throws UsageError with the invalid line of a file. */
export function modelOf(given: string | undefined): LatencyModel {
  if (given === undefined || LATENCY_MODEL_NAMES.includes(given)) return namedModel(given);
  try {
    return readLatencies(latencyText(given));
  } catch (error) {
    if (error instanceof LatencyFileError) throw new UsageError(`${given}: ${error.message}`);
    throw error;
  }
}

function latencyText(file: string): string {
  try {
    return readInput(file);
  } catch (error) {
    // A text that does not look like a path was meant as a name.
    if (!(error instanceof UsageError) || /[./\\]/.test(file)) throw error;
    const unknown = unknownName("model", file, LATENCY_MODEL_NAMES);
    throw new UsageError(`--latency: ${unknown}; nor is there a file of this name`);
  }
}

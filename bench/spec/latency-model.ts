// Parses `--latency`, which selects a model for inter-node message latency, by name or file.

import { describeKnownFormat } from "../../reports/known-formats.ts";
import { describeUnknownName } from "../../workloads/nearest.ts";
import { LatencyFileError, readLatencies } from "../staleness/latency-file.ts";
import {
  getLatencyModel,
  LATENCY_MODEL_NAMES,
  type LatencyModel,
} from "../staleness/latency-model.ts";
import { readInput } from "../system/input/input-file.ts";
import { UsageError } from "../system/usage.ts";

/** Loads a latency model. Throws UsageError naming the line at fault if the file is invalid. */
export function loadLatencyModel(given: string | undefined): LatencyModel {
  if (given === undefined || LATENCY_MODEL_NAMES.includes(given)) return getLatencyModel(given);
  const text = readLatencyFile(given);
  try {
    return readLatencies(text);
  } catch (error) {
    if (!(error instanceof LatencyFileError)) throw error;
    const known = describeKnownFormat(text, "latencies");
    const problem = known && `it is not a file of latencies but ${known}`;
    throw new UsageError(`${given}: ${problem ?? error.message}`);
  }
}

function readLatencyFile(file: string): string {
  try {
    return readInput(file);
  } catch (error) {
    // An argument that does not look like a path was probably meant as a model name.
    if (!(error instanceof UsageError) || /[./\\]/.test(file)) throw error;
    const unknown = describeUnknownName("model", file, LATENCY_MODEL_NAMES);
    throw new UsageError(`--latency: no file with this name, and ${unknown}`);
  }
}

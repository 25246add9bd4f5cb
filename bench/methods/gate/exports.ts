import type { RunSet } from "./run-set.ts";

export function formatBencherJson(_set: RunSet): string {
  return "";
}

export function formatBenchmarkActionJson(_set: RunSet): string {
  return "";
}

// `ringbench/bench`: runs benchmarks from a program. See docs/extend/library.md.

export type { Result, Row } from "../reports/model/result.ts";
export {
  type BenchOptions,
  type ChooseOutput,
  choose,
  type Plan,
  plan,
  type QuorumOutput,
  quorum,
  type RunOptions,
  run,
} from "./library/benchmarks.ts";
export type { ChooseSpec, QuorumSpec } from "./library/command-types.ts";
export { type Comparison, compare } from "./library/compare.ts";
export { BenchError } from "./library/error.ts";
export { readResult, writeReport } from "./library/results.ts";
export type { ExperimentSpec } from "./library/spec-types.ts";
export type { BenchEvent } from "./run/events.ts";

// A model of a trace: statistics without any key or value, and its JSON file.

export interface TraceModel {
  readonly format: "ringbench-trace-model";
  readonly version: 1;
  readonly operations: number;
  readonly keys: number;
  /** First accesses, then reuse distances in bins of powers of two. */
  readonly reuse: readonly number[];
}

export function formatModel(model: TraceModel): string {
  return `${JSON.stringify(model)}\n`;
}

export function parseModel(text: string): TraceModel {
  return JSON.parse(text) as TraceModel;
}

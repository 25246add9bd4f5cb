export interface MicroBenchmark {
  readonly name: string;
  /** Number of operations in one call of `run`. */
  readonly operations: number;
  /** May return a duration in milliseconds, which tinybench uses instead of its own timing. */
  run(): void | Promise<void> | { readonly overriddenDuration: number };
}

export interface MicroBenchmark {
  readonly name: string;
  /** Number of operations in one call of `run`. */
  readonly operations: number;
  run(): void | Promise<void>;
}

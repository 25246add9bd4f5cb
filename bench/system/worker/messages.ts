// Messages between the runner and a worker process that is suspended between requests. A "note" is
// a progress notification during a request.

/** The environment variable that holds the worker's task, as JSON. */
export const TASK_VARIABLE = "RINGBENCH_WORKER_TASK";

/**
 * Maps each kind of request to the type of its arguments (`ask`) and of its response (`answer`).
 */
export type RequestMap<Requests> = {
  readonly [Kind in keyof Requests]: { readonly ask: object; readonly answer: object };
};

/**
 * A request of some kind with its arguments, or an interrupt that ends the current request early.
 */
export type WorkerRequest =
  { readonly kind: "interrupt" } | { readonly kind: string; readonly ask: object };

/** An error with the fields from which the runner recreates it. */
export interface SerializedError {
  readonly code?: string;
  readonly message: string;
  readonly file?: string;
  readonly offset?: number;
}

export type WorkerResponse =
  | { readonly kind: "note"; readonly note: unknown }
  | { readonly kind: "done"; readonly answer: object; readonly helpers: readonly number[] }
  | { readonly kind: "failed"; readonly error: SerializedError };

// Messages between the runner and a suspended worker.

/** Each request with what it asks, and its answer. */
export type RequestMap<Requests> = {
  readonly [Kind in keyof Requests]: { readonly ask: object; readonly answer: object };
};

/** A request by its kind, or the request to end the current one early. */
export type Request =
  | { readonly kind: "interrupt" }
  | { readonly kind: string; readonly ask: object };

/** An error with the fields from which the runner recreates it. */
export interface SerializedError {
  readonly name: string;
  readonly code: string | undefined;
  readonly message: string;
  readonly file: string | undefined;
  readonly offset: number | undefined;
}

export type Answer =
  | { readonly kind: "note"; readonly note: unknown }
  | { readonly kind: "done"; readonly answer: object }
  | { readonly kind: "failed"; readonly error: SerializedError };

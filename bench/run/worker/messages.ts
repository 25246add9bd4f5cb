// What is said between the runner and a process that stands still.

/** Each request with what it asks, and its answer. */
export type RequestMap<Requests> = {
  readonly [Kind in keyof Requests]: { readonly ask: object; readonly answer: object };
};

/** A request by its kind, or the wish that the current one ends early. */
export type Request =
  | { readonly kind: "interrupt" }
  | { readonly kind: string; readonly ask: object };

/** An error with the fields by which the runner makes it anew. */
export interface ToldError {
  readonly name: string;
  readonly code: string | undefined;
  readonly message: string;
  readonly file: string | undefined;
  readonly offset: number | undefined;
}

export type Answer =
  | { readonly kind: "note"; readonly note: unknown }
  | { readonly kind: "done"; readonly answer: object }
  | { readonly kind: "failed"; readonly error: ToldError };

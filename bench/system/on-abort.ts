/**
 * Calls the listener when the signal aborts, until the result is disposed. If it has aborted
 * already, the call is immediate, whereas Node's `addAbortListener` defers it.
 */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): Disposable {
  signal?.addEventListener("abort", listener);
  if (signal?.aborted) listener();
  return { [Symbol.dispose]: () => signal?.removeEventListener("abort", listener) };
}

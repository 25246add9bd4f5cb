// Runs callbacks when this process exits, which it does not do if a signal kills it (reaper.ts
// covers that). All share one listener, since Node warns of a leak from the eleventh on.

const callbacks = new Set<() => void>();

/**
 * Runs a synchronous callback at exit, the latest first: a process is killed before the folder is
 * removed in which it was started. Returns the function that cancels the callback.
 */
export function atExit(callback: () => void): () => void {
  // The same function may be registered twice.
  const own = () => callback();
  if (callbacks.size === 0) process.on("exit", runAll);
  callbacks.add(own);
  return () => {
    if (callbacks.delete(own) && callbacks.size === 0) process.off("exit", runAll);
  };
}

function runAll(): void {
  for (const callback of [...callbacks].reverse()) callback();
}

// Runs callbacks when this process exits. They do not run if a signal kills the process; reaper.ts
// covers that case. All callbacks share one listener, because Node warns of a leak above ten
// listeners.

const callbacks = new Set<() => void>();

/**
 * Registers a synchronous callback to run at exit, and returns a function that unregisters it.
 * Callbacks run in reverse order of registration, so a child process is killed before its directory
 * is removed.
 */
export function atExit(callback: () => void): () => void {
  // Wrap the callback, because the same function may be registered twice.
  const wrapper = () => callback();
  if (callbacks.size === 0) process.on("exit", runAll);
  callbacks.add(wrapper);
  return () => {
    if (callbacks.delete(wrapper) && callbacks.size === 0) process.off("exit", runAll);
  };
}

function runAll(): void {
  for (const callback of [...callbacks].reverse()) callback();
}

// Ends processes and removes folders however this process ends, except by kill -9. All works share
// one listener, since Node warns of a leak from the eleventh on, and as many may run side by side.

const works = new Set<() => void>();

/**
 * Runs synchronous work when the process ends, the latest first: a process ends before the folder
 * goes that it was started in. Returns the function that takes the work back.
 */
export function atExit(work: () => void): () => void {
  // Equal works of two callers are two works.
  const own = () => work();
  if (works.size === 0) process.on("exit", runAll);
  works.add(own);
  return () => {
    if (works.delete(own) && works.size === 0) process.off("exit", runAll);
  };
}

function runAll(): void {
  for (const work of [...works].reverse()) work();
}

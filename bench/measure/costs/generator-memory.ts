// The buffers of this thread's native clients. They outlive a phase, so every meter of the process
// must leave them out, also one that runs while the store settles.

export const generatorBuffers = new Set<{ readonly residentBytes: number }>();

export function sumGeneratorBytes(): number {
  let bytes = 0;
  for (const { residentBytes } of generatorBuffers) bytes += residentBytes;
  return bytes;
}

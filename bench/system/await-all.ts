/** Like `Promise.all`, but waits for all even if one fails. Rejects with the first in the list. */
export async function awaitAll<T>(promises: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(promises);
  return Promise.all(promises);
}

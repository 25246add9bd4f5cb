/** Returns the value of a key at a version. The length also varies with the version. */
export function valueAt(key: number, version: number): string {
  return `${version} `.padEnd(40 + ((key + 7 * version) % 50), "x");
}

/** Creates a key whose byte order matches the order of the numbers. */
export function createOrderedKey(key: number): Buffer {
  return Buffer.from(`key${1_000_000 + key}`);
}

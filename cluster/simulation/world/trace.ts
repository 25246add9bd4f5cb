// Computes the digest of a simulation run: two runs with equal digests had the same events.
//
// `add` mixes time, node, kind and payload of an event into two 32-bit lanes. Each lane is
// multiplied by its own odd constant, and rotated.

export class RunTrace {
  #high = 0x6a09e667;
  #low = 0x3c6ef372;
  length = 0;

  /** `node` and `kind` are small numbers chosen by the caller; `payload` is a hash, or 0. */
  add(timeUs: number, node: number, kind: number, payload: number): void {
    this.#mix(timeUs | 0);
    this.#mix(Math.floor(timeUs / 2 ** 32) | 0);
    this.#mix((node << 8) ^ kind);
    this.#mix(payload | 0);
    this.length++;
  }

  /** Adds the digest of another run as one event. */
  addDigest(digest: string): void {
    this.#mix(Number.parseInt(digest.slice(0, 8), 16) | 0);
    this.#mix(Number.parseInt(digest.slice(8), 16) | 0);
    this.length++;
  }

  /** Returns 16 hexadecimal digits. */
  digest(): string {
    const hex = (word: number): string => (word >>> 0).toString(16).padStart(8, "0");
    return hex(this.#high) + hex(this.#low);
  }

  #mix(word: number): void {
    this.#high = Math.imul(this.#high ^ word, 0x85ebca6b);
    this.#high ^= this.#high >>> 13;
    this.#low = Math.imul(((this.#low << 5) | (this.#low >>> 27)) ^ word, 0xc2b2ae35);
    this.#low ^= this.#high >>> 16;
  }
}

/** FNV-1a, 32 bits (Fowler, Noll, Vo). */
export function hashBytes(bytes: Uint8Array): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < bytes.length; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
  return hash;
}

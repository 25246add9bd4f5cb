// Puts items in the order of their ticks, which are consecutive 32-bit integers that wrap around.
//
// A Map would do, but V8 links each table that it has outgrown to the next one. The dead tables
// then keep all items alive until a full collection, and the heap grows by tens of megabytes.

export class TickQueue<Item> {
  /** The length is a power of two, and an item is at the low bits of its tick. */
  #items = new Array<Item | undefined>(1024).fill(undefined);
  #nextTick = 0;

  set(tick: number, item: Item): void {
    while (((tick - this.#nextTick) | 0) >= this.#items.length) this.#grow();
    this.#items[tick & (this.#items.length - 1)] = item;
  }

  /** Removes the item of the next tick. Returns undefined while that one is missing. */
  take(): Item | undefined {
    const index = this.#nextTick & (this.#items.length - 1);
    const item = this.#items[index];
    if (item === undefined) return undefined;
    this.#items[index] = undefined;
    this.#nextTick = (this.#nextTick + 1) | 0;
    return item;
  }

  #grow(): void {
    const old = this.#items;
    this.#items = new Array<Item | undefined>(2 * old.length).fill(undefined);
    for (let i = 0, tick = this.#nextTick; i < old.length; i++, tick++)
      this.#items[tick & (this.#items.length - 1)] = old[tick & (old.length - 1)];
  }
}

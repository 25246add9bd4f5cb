// Gives each compared store a position in the palette (reports/page/palette.ts).

/** The number of colours in the palette. */
const SLOT_COUNT = 12;

const RESERVED_SLOTS: Readonly<Record<string, number>> = {
  hashlog: 0,
  memory: 1,
  lsm: 2,
  leveldb: 3,
  rocksdb: 4,
  lmdb: 5,
  sqlite: 6,
  null: 7,
};

/**
 * Assigns a palette slot to each compared store, in order. The first store of a known engine gets
 * that engine's reserved slot. Every other store gets the first free unreserved slot, or else any
 * free slot. When none is free, slots are reused from the first.
 */
export function assignSlots(engines: readonly string[]): number[] {
  const taken = new Set<number>();
  const slots: (number | undefined)[] = engines.map((engine) => {
    const reserved = Object.hasOwn(RESERVED_SLOTS, engine) ? RESERVED_SLOTS[engine] : undefined;
    if (reserved === undefined || taken.has(reserved)) return undefined;
    taken.add(reserved);
    return reserved;
  });
  const reservedSlots = new Set(Object.values(RESERVED_SLOTS));
  const indexes = Array.from({ length: SLOT_COUNT }, (_, index) => index);
  const spare = [
    ...indexes.filter((i) => !reservedSlots.has(i)),
    ...indexes.filter((i) => reservedSlots.has(i)),
  ];
  let overflow = 0;
  return slots.map((slot) => {
    if (slot !== undefined) return slot;
    const free = spare.find((index) => !taken.has(index));
    if (free === undefined) return overflow++ % SLOT_COUNT;
    taken.add(free);
    return free;
  });
}

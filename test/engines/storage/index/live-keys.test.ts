import { expect, test } from "vitest";
import { LiveKeys } from "../../../../engines/verify/live-keys.ts";
import { Random } from "../../../../workloads/random.ts";

test.each([
  ["that fit in the hash table", 1024, 1],
  ["that need several passes", 64, 8],
])("the count of live keys %s matches a Map", (_, slots, passesMin) => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new Random(seed);
    // Sequence numbers come in any order. `older` holds the keys of an SSTable that is older than
    // the log.
    const records = Array.from({ length: 2000 }, (_, i) => {
      const key = new TextEncoder().encode(`key ${random.nextBelow(700)}`);
      return { key, sequence: ((i * 7919) % 2003) + 1, isPut: random.nextBelow(3) > 0 };
    });
    const older = Array.from({ length: 300 }, (_, i) => `key ${i * 3}`);
    const newest = new Map<string, (typeof records)[number]>();
    for (const record of records) {
      const name = new TextDecoder().decode(record.key);
      if ((newest.get(name)?.sequence ?? 0) < record.sequence) newest.set(name, record);
    }
    const wanted =
      [...newest.values()].filter(({ isPut }) => isPut).length +
      older.filter((name) => !newest.has(name)).length;

    const keys = new LiveKeys(slots);
    let passes = 0;
    do {
      passes++;
      for (const { key, sequence, isPut } of records) {
        keys.addRecord(key, 0, key.length, sequence, isPut);
      }
      for (const name of older) {
        const key = new TextEncoder().encode(`..${name}`);
        keys.addOlderKey(key, 2, key.length - 2);
      }
    } while (keys.nextPass());
    expect(keys.live, `seed ${seed}`).toBe(wanted);
    expect(passes).toBeGreaterThanOrEqual(passesMin);
    if (passesMin === 1) expect(passes).toBe(1);
  }
});

// Goal: the newest record of a key is selected by the rank of its file (a lower rank is newer) and
// then by sequence number, even after billions of writes. `take` returns true for that record only.

import { expect, test } from "vitest";
import { NewestRecords } from "../../../engines/verify/newest-records.ts";
import { bytes } from "../support/stores.ts";

const entry = (sequence: number, value?: string) => ({
  key: bytes("k"),
  value: value === undefined ? undefined : bytes(value),
  sequence,
});

test.each([2, 2 ** 24, 2 ** 32 + 1, 2 ** 53 - 1])(
  "selects the newest record at sequence %d",
  (sequence) => {
    const newest = new NewestRecords();
    newest.add(entry(sequence - 1, "old"), 0, false);
    newest.add(entry(sequence, "new"), 0, false);
    newest.add(entry(sequence), 1, false);
    newest.markMaybeStale(bytes("k"));
    expect(newest.find(bytes("k"))).toMatchObject({ rank: 0, sequence, mayBeStale: true });
    expect(newest.take(entry(sequence - 1, "old"), 0)).toBe(false);
    expect(newest.take(entry(sequence, "new"), 0)).toBe(true);
    expect(newest.take(entry(sequence, "new"), 0), "a record is taken only once").toBe(false);
  },
);

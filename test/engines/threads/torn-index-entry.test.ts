// Goal: a reader thread never combines the offset of one write with the length of another, whenever
// the owner updates the index entry of a key.

import { expect, test } from "vitest";
import { KeyIndex } from "../../../engines/storage/index/key-index.ts";

test("an index entry that changes while it is being read is rejected", () => {
  const owner = new KeyIndex();
  const id = owner.insert(new TextEncoder().encode("key"));
  owner.share(() => {});
  const { entries } = owner;
  // The fields of an entry are the file, the offset and the length.
  entries.set(id, 1, 100, 5);
  // The owner writes a longer value to the same file while the entry's fields are being copied.
  const into = new Proxy(new Uint32Array(3), {
    set(target, name, value) {
      if (name === "1") entries.set(id, 1, 200, 7);
      target[Number(name)] = value;
      return true;
    },
    get: (target, name) => target[Number(name)],
  });
  const isConsistent = entries.readShared(id, into);
  expect({ isConsistent, fields: [into[1], into[2]] }).not.toEqual({
    isConsistent: true,
    fields: [100, 7],
  });
  expect(entries.readShared(id, new Uint32Array(3))).toBe(true);
});

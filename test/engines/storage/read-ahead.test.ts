import { expect, test } from "vitest";
import { ReadAheadControl } from "../../../engines/storage/read-ahead.ts";

const BLOCK_BYTES = 4096;
const SCAN_BYTES = 256 * 1024;

/** Two files fit in the memory, and three do not. */
function createControl() {
  const changes: string[] = [];
  const control = new ReadAheadControl({
    readMemoryBytes: () => 2e9,
    readFileBytes: () => 1e9,
    setReadAhead: (fd, isEnabled) => changes.push(`${fd} ${isEnabled ? "on" : "off"}`),
  });
  const miss = (...fds: number[]) => {
    for (const fd of fds) control.noteMiss(fd, BLOCK_BYTES);
  };
  return { control, miss, changes };
}

test("read-ahead is turned off once for each file, when the files exceed the memory", () => {
  const { miss, changes } = createControl();
  miss(1, 2, 1, 2);
  expect(changes).toEqual([]);
  miss(3, 1, 3, 1);
  expect(changes).toEqual(["3 off", "1 off"]);
});

test("a long read turns read-ahead on again, and a long miss leaves it on", () => {
  const { control, miss, changes } = createControl();
  miss(1, 2, 3);
  control.noteRead(3, BLOCK_BYTES);
  expect(changes).toEqual(["3 off"]);
  for (const fd of [3, 3, 1, 4]) control.noteRead(fd, SCAN_BYTES);
  control.noteMiss(3, SCAN_BYTES);
  expect(changes).toEqual(["3 off", "3 on"]);
});

test("a closed file does not count, and a new file with its descriptor starts afresh", () => {
  const { control, miss, changes } = createControl();
  miss(1, 2, 3, 1);
  control.noteClose(3);
  miss(1, 3);
  expect(changes).toEqual(["3 off", "1 off", "1 on", "3 off"]);
});

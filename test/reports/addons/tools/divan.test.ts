// The table has the layout of divan 0.1.21, with invented names and numbers.

import { expect, test } from "vitest";
import { readExternalOutput } from "../../../../reports/addons/tools/formats.ts";
import { fuzz } from "../../../support/fuzz.ts";

const TABLE = `Timer precision: 20 ns
kv             fastest     │ slowest     │ median      │ mean        │ samples │ iters
├─ open        created the store
2 ms        │ 9 ms        │ 3.5 ms      │ 4 ms        │ 10      │ 10
├─ repair      (ignored)   │             │             │             │         │
├─ get                     │             │             │             │         │
│  ├─ t=1      10 ns       │ 90 ns       │ 20 ns       │ 25 ns       │ 100     │ 800
│  ╰─ t=4      10 ns       │ 90 ns       │ 1.5 µs      │ 25 ns       │ 100     │ 800
╰─ put                     │             │             │             │         │
   ╰─ a  b     1 m         │ 3 m         │ 2 m         │ 2 m         │ 100     │ 100
               3 KiB/s     │ 1 KiB/s     │ 2 KiB/s     │ 2 KiB/s     │         │
               9 item/s    │ 3 item/s    │ 6 item/s    │ 6 item/s    │         │
               max alloc:  │             │             │             │         │
                 7         │ 7           │ 7           │ 7           │         │
                 7 KB      │ 7 KB        │ 7 KB        │ 7 KB        │         │
               alloc:      │             │             │             │         │
                 2         │ 2           │ 2           │ 2           │         │
                 1 KB      │ 1 KB        │ 1 KB        │ 1 KB        │         │
               grow:       │             │             │             │         │
                 1         │ 1           │ 1           │ 1           │         │
                 24 B      │ 24 B        │ 24 B        │ 24 B        │         │

`;
const CRITERION = "sum                     time:   [1.0 ns 2.0 ns 3.0 ns]\n";
const read = (text: string) => readExternalOutput(text, "out")!;

test("reads the median, the bytes and the allocations of each leaf", () => {
  const { runs, format, unreadParts } = read(TABLE);
  const none = { allocations: 0, allocatedBytes: 0 };
  expect([format, unreadParts]).toEqual(["divan", undefined]);
  expect(runs.map(({ name, filterName, values }) => [name, filterName, values])).toEqual([
    ["kv::open", undefined, { ...none, time: 3.5e6 }],
    ["kv::get::t=1", "kv::get", { ...none, time: 20 }],
    ["kv::get::t=4", "kv::get", { ...none, time: 1500 }],
    [
      "kv::put::a  b",
      undefined,
      { time: 120e9, bytesPerSec: 2048, allocations: 3, allocatedBytes: 1024 },
    ],
  ]);
});

test("starts a process where a name returns, and not at another target", () => {
  const both = TABLE + TABLE.replace("kv ", "io ");
  const processes = read(both + both).runs.map(({ process }) => process);
  expect(processes).toEqual([...Array(8).fill(0), ...Array(8).fill(1)]);
});

test("is a part of Criterion's format, so that a baseline of Criterion alone still matches", () => {
  for (const given of [undefined, "criterion"] as const) {
    const { runs, format, unreadParts } = readExternalOutput(CRITERION + TABLE, "out", given)!;
    expect([format, runs.length, unreadParts]).toEqual(["criterion", 5, undefined]);
  }
});

test.each([
  [TABLE.slice(0, TABLE.indexOf("╰─ put")), "the table is cut off"],
  [TABLE.slice(0, TABLE.indexOf("   ╰─ a")), "no complete result"],
  [TABLE.replace(/^2 ms.*\n/m, ""), "line 3: the benchmark has no complete result"],
  [TABLE.replace("20 ns       │", "20 xs       │"), "line 7: the result is damaged"],
  [`${TABLE}thread 'main' panicked at benches/kv.rs:3:5:\n`, "the benchmark failed"],
])("is refused in case %#", (text, message) => {
  expect(() => read(text)).toThrow(message);
});

test("gives finite values or a refusal when fuzzed", () => {
  fuzz({
    samples: [Buffer.from(TABLE)],
    rejectionCodes: ["REPORT_EXTERNAL"],
    accepts: (input) => {
      const { runs } = readExternalOutput(`${Buffer.from(input)}`, "out", "divan")!;
      expect(runs.every(({ values }) => Object.values(values).every(Number.isFinite))).toBe(true);
      return true;
    },
  });
});

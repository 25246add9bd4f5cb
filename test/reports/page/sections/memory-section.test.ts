import { expect, test } from "vitest";
import type { Choice } from "../../../../reports/model/choice.ts";
import { renderMemorySections } from "../../../../reports/page/sections/memory-section.ts";

/** A stored recommendation of `ringbench choose`; `starts` is the number of trials per engine. */
const CHOICE: Choice = {
  answer: { engines: ["lsm"], text: "" },
  rows: [],
  pairs: [],
  equal: [],
  undecided: [],
  starts: 4,
};
/**
 * Returns a point of the memory-limit curve. `dataPerMemory` is the data size divided by the memory
 * limit.
 */
const makePoint = (
  engine: string,
  dataPerMemory: number,
  opsPerSec: number,
  deviceBytesRead: number,
) => {
  return { engine, memoryBytes: 1e9 / dataPerMemory, dataPerMemory, opsPerSec, deviceBytesRead };
};

test("the memory-limit chart offers throughput and device reads as views", () => {
  const curve = [
    makePoint("lsm", 2, 10, 4096),
    makePoint("lsm", 0.5, 100, 0),
    makePoint("lmdb", 2, 20, 8192),
  ];
  const { markup, charts } = renderMemorySections([], { mix: { ...CHOICE, curve } });
  const [{ choices, series }] = charts as [(typeof charts)[number]];
  expect(choices[0]!.options).toEqual([
    ...["Operations per second, without compactions", "Device reads per operation"],
  ]);
  expect(series.map(({ label, points }) => [label, points])).toEqual([
    ...[["lsm", [5e8, 10, 2e9, 100]] as const, ["lmdb", [5e8, 20]] as const],
    ...[["lsm", [5e8, 4096, 2e9, 0]] as const, ["lmdb", [5e8, 8192]] as const],
  ]);
  for (const { id } of charts) expect(markup.text).toContain(`id="${id}"`);
});

test("there is no chart without a sweep over memory limits", () => {
  expect(renderMemorySections([], { mix: CHOICE }).charts).toEqual([]);
  expect(renderMemorySections([]).charts).toEqual([]);
});

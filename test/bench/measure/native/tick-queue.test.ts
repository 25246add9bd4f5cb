import { expect, test } from "vitest";
import { TickQueue } from "../../../../bench/measure/native/tick-queue.ts";

function takeAll(queue: TickQueue<number>): number[] {
  const items: number[] = [];
  for (let item = queue.take(); item !== undefined; item = queue.take()) items.push(item);
  return items;
}

test("items wait for a missing tick, however many follow it", () => {
  const queue = new TickQueue<number>();
  const ticks = Array.from({ length: 5000 }, (_, tick) => tick);
  for (const tick of ticks) if (tick !== 700) queue.set(tick, tick);
  expect(takeAll(queue)).toEqual(ticks.slice(0, 700));
  // The queue now grows while its first item is not at the start of the array.
  queue.set(20_000, 20_000);
  queue.set(700, 700);
  expect(takeAll(queue)).toEqual(ticks.slice(700));
});

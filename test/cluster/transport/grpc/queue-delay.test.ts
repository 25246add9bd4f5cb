import { expect, test } from "vitest";
import { QueueDelay } from "../../../../cluster/transport/grpc/queue-delay.ts";

/** The sender's clock has a different origin, and may run at a different speed. */
const OFFSET_MS = 1e9;

test("separates queueing delay from transit time, whatever the clock offset", () => {
  const delay = new QueueDelay();
  expect(delay.measure(OFFSET_MS, 40)).toBe(0);
  expect(delay.measure(OFFSET_MS + 100, 140 + 25)).toBe(25);
  expect(delay.measure(OFFSET_MS + 200, 240 - 10)).toBe(0);
  expect(delay.measure(OFFSET_MS + 300, 340)).toBe(10);
});

test("does not accumulate clock drift, and keeps reporting a long-lasting queue", () => {
  const delay = new QueueDelay();
  let delayMaxMs = 0;
  for (let ms = 0; ms < 3_600_000; ms += 1000) {
    delayMaxMs = Math.max(delayMaxMs, delay.measure(OFFSET_MS + ms * 0.9999, ms));
  }
  // A drift of 100 parts per million, over at most ten minutes, is 60 ms.
  expect(delayMaxMs).toBeLessThanOrEqual(60);
  for (let ms = 3_600_000; ms < 3_800_000; ms += 1000) {
    expect(delay.measure(OFFSET_MS + ms * 0.9999, ms + 2000)).toBeGreaterThan(1990);
  }
});

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { systemTimer } from "../../../../bench/measure/time/timer.ts";

const DAY_MS = 86_400_000;

beforeEach(() => {
  vi.useFakeTimers();
});

afterEach(() => {
  vi.useRealTimers();
});

test.each([1, 24, 25, 50, 365])(
  "a timer of %i days waits the full time, and fires once",
  (days) => {
    const callback = vi.fn();
    systemTimer.after(days * DAY_MS * 1e6, callback);
    vi.advanceTimersByTime(days * DAY_MS - 1);
    expect(callback).not.toHaveBeenCalled();
    vi.advanceTimersByTime(1);
    expect(callback).toHaveBeenCalledTimes(1);
    expect(vi.getTimerCount()).toBe(0);
  },
);

test("an infinite timer never fires, and can be cancelled at any time", () => {
  const callback = vi.fn();
  const cancel = systemTimer.after(Number.POSITIVE_INFINITY, callback);
  vi.advanceTimersByTime(100 * DAY_MS);
  cancel();
  expect(vi.getTimerCount()).toBe(0);
  expect(callback).not.toHaveBeenCalled();
});

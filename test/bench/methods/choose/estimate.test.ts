import { expect, test } from "vitest";
import { formatRoughPlan } from "../../../../bench/methods/choose/estimate.ts";

test("a plan that takes longer than the user gave says why", () => {
  const plan = { seconds: 30, trialsMs: 17_000, engines: 7 };
  expect(formatRoughPlan(plan)).toBe(
    "7 engines x 4 starts need about 2 min, and the time to load; " + "fewer --engines are quicker",
  );
  expect(formatRoughPlan({ ...plan, engines: 1 })).toBe("about 30 s, and the time to load");
  expect(formatRoughPlan({ ...plan, engines: 1, isLoaded: true })).toBe("about 30 s");
});

test("loading is estimated apart from the time that the user gave", () => {
  const plan = { seconds: 30, trialsMs: 1000, engines: 1, loadingMs: 20_000 };
  expect(formatRoughPlan(plan)).toBe("about 30 s, and about 20 s to load");
});

import { expect, test } from "vitest";
import { formatRoughPlan } from "../../../../bench/methods/choose/estimate.ts";

test("explains why a plan takes longer than the requested time", () => {
  const plan = { seconds: 30, trialsMs: 17_000, engines: 7 };
  expect(formatRoughPlan(plan)).toBe(
    "7 engines x 4 starts need about 2 min, and the time to load; " + "fewer --engines are quicker",
  );
  expect(formatRoughPlan({ ...plan, engines: 1 })).toBe("about 30 s, and the time to load");
  expect(formatRoughPlan({ ...plan, engines: 1, isLoaded: true })).toBe("about 30 s");
});

test("the load time is estimated separately from the requested time", () => {
  const plan = { seconds: 30, trialsMs: 1000, engines: 1, loadingMs: 20_000 };
  expect(formatRoughPlan(plan)).toBe("about 30 s, and about 20 s to load");
});

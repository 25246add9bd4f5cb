import { expect, test } from "vitest";
import { formatRoughPlan } from "../../../../bench/methods/choose/estimate.ts";

test("explains why a comparison of engines takes longer than the requested time", () => {
  const plan = { seconds: 30, trialsMs: 17_000, engines: 7 };
  expect(formatRoughPlan(plan)).toBe(
    "7 engines x 4 trials take about 2 min, plus time to load the data; select fewer " +
      "--engines to save time",
  );
  expect(formatRoughPlan({ ...plan, engines: 1 })).toBe("about 30 s, plus time to load the data");
  expect(formatRoughPlan({ ...plan, engines: 1, isLoaded: true })).toBe("about 30 s");
});

test("the load time is estimated separately from the requested time", () => {
  const plan = { seconds: 30, trialsMs: 1000, engines: 1, loadingMs: 20_000 };
  expect(formatRoughPlan(plan)).toBe("about 30 s, plus about 20 s to load the data");
});

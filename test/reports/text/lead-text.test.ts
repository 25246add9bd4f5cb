import { expect, test } from "vitest";
import {
  describeOpenLead,
  describeOthers,
  formatShownLead,
  type Margin,
  summarizeLeads,
  type WorkloadLead,
} from "../../../reports/text/lead-text.ts";

const MARGIN: Margin = { over: "lsm", ratio: 1.04, interval: [0.95, 1.14] };

test("a shown lead has its ratio and interval, for throughput or for a latency", () => {
  const margin: Margin = { over: "lsm", ratio: 1.16, interval: [1.08, 1.25] };
  expect(formatShownLead(margin)).toBe(", 1.16 times as fast as lsm (1.08 to 1.25)");
  expect(formatShownLead({ ...margin, latency: "p99" })).toBe(
    "; the p99 of lsm is 1.16 times as high (1.08 to 1.25)",
  );
});

test("an undecided lead gives the measurement, then the doubt, and never a verdict", () => {
  const texts = [
    describeOpenLead("a", MARGIN),
    describeOpenLead("a", { ...MARGIN, interval: [0.5, 2] }),
    describeOpenLead("a", MARGIN, "b was not measured"),
    describeOpenLead("a", MARGIN, undefined, false),
    describeOpenLead("a", { ...MARGIN, ratio: 0.98 }),
    describeOpenLead("a", undefined),
  ];
  expect(texts).toEqual([
    "a was ahead, 1.04 times lsm (0.95 to 1.14): too close to call.",
    "a was ahead, 1.04 times lsm (0.50 to 2.00): too close to call, given the noise.",
    "a was ahead, 1.04 times lsm (0.95 to 1.14), but b was not measured: no verdict.",
    "a was about level, 1.04 times lsm (0.95 to 1.14): too close to call.",
    "a was about level, 0.98 times lsm (0.95 to 1.14): too close to call.",
    "a was ahead: too close to call.",
  ]);
  expect(texts.join(" ")).not.toMatch(/Recommended|fastest/);
});

test("slower stores are counted only if no other store is left unmentioned", () => {
  expect(describeOthers([], ["a", "b"], 2)).toEqual(["The other two are slower."]);
  expect(describeOthers([], ["a", "b"], 3)).toEqual(["a and b are slower."]);
  expect(describeOthers(["a"], ["b"], 2)).toEqual(["a may be as fast too.", "b is slower."]);
  expect(describeOthers([], [], 0)).toEqual([]);
});

/** @param leads such as `a win, b tie`, for the workloads A, B and so on */
function summarize(leads: string, prefix = ""): string {
  return summarizeLeads(
    leads.split(", ").map((text, i) => {
      const [leader, outcome] = text.split(" ") as [string, WorkloadLead["outcome"]];
      return { workload: prefix + "ABCD"[i], leader, outcome };
    }),
  );
}

test.each([
  ["a win, a win, a win", "a was the fastest in all three workloads."],
  ["b win, a win, a win", "a was the fastest in B and C, and b in A."],
  ["a win, b inconclusive", "a was the fastest in A; it is too close to call in B."],
  ["a inconclusive, b inconclusive", "a was ahead in A, and b in B: too close to call."],
  ["a inconclusive, b unranked", "a was ahead in A: too close to call; B is not ranked."],
  ["a tie, b tie", "a tied for the lead in A; b tied for the lead in B."],
])("the summary of %s calls only a winner the fastest", (leads, text) => {
  expect(summarize(leads)).toBe(text);
});

test("workloads with long names are counted", () => {
  expect(summarize("a win, a win, b win, b inconclusive", "x".repeat(40))).toBe(
    "a was the fastest in 2 of 4 workloads, and b in 1; it is too close to call in 1.",
  );
});

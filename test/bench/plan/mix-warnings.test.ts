import { expect, test } from "vitest";
import { formatPlanSummary } from "../../../bench/plan/format-plan.ts";
import { planYamlLines } from "./plans.ts";

async function listWarnings(workload: string): Promise<string[]> {
  const plan = await planYamlLines(`workload: ${workload}`);
  return formatPlanSummary(plan, plan.runs, 0).filter((line) => line.startsWith("warning"));
}

test("warns about proportions that do not add up to 1, with the mix and advice", async () => {
  expect(await listWarnings("{name: workloadb, properties: {readproportion: 0.8}}")).toEqual([
    "warning: workloadb runs 94.12 % reads, 5.88 % updates: its proportions add up to 0.85 " +
      "and are treated as weights; set updateproportion: 0.2 as well",
  ]);
  const both = "{readproportion: 2, updateproportion: 1}";
  expect(await listWarnings(`{name: mix, properties: ${both}}`)).toEqual([
    "warning: mix runs 66.67 % reads, 33.33 % updates: its proportions add up to 3 and are " +
      "treated as weights; set all of them so that they add up to 1",
  ]);
  expect(
    await listWarnings("{name: mix, properties: {insertproportion: [0.1, 0.2]}}"),
  ).toHaveLength(2);
});

test("does not warn if the proportions add up, or if the workload has none", async () => {
  const both = "{readproportion: 0.8, updateproportion: 0.2}";
  expect(await listWarnings(`{name: workloadb, properties: ${both}}`)).toEqual([]);
  expect(await listWarnings("[workloada, workloade, queue]")).toEqual([]);
});

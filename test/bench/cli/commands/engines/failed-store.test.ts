import { expect, test } from "vitest";
import { createFakeExecutor } from "../../../../support/fake-executor.ts";
import { cliWith } from "../../run-cli.ts";

test("a store that fails is named with its settings, as the only loss", async () => {
  const executor = createFakeExecutor({
    onRun({ engineSettings }) {
      if (engineSettings.compaction === "tiered") throw new Error("planted");
    },
  });
  const stores = ["--engines", "lsm", "--setting", "lsm.compaction=leveled,tiered"];
  const workload = ["--benchmarks", "fillrandom", "--records", "100", "--repeat", "1"];
  const { out, err } = await cliWith(executor, "engines", ...stores, ...workload);
  expect(out, err).toContain("lsm compaction=tiered was skipped: planted");
  expect(out).toContain("lsm compaction=tiered failed, but nothing else is missing.");
  expect(out).not.toContain("stopped early");
});

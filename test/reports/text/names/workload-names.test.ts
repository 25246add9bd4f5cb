// Tests how the mix of a workload is described.

import { expect, test } from "vitest";
import { describeOperationMix } from "../../../../reports/text/names/workload-names.ts";
import { makeRow } from "../../fixture.ts";

test.each([
  ["workloada", 490, "50 % reads, 50 % updates"],
  ["workloada", 800, "80 % reads, 20 % updates"],
  ["mix", 490, "51 % updates, 49 % reads"],
])("%s with %i reads in 1000 operations is %s", (benchmark, reads, text) => {
  const row = { ...makeRow({ benchmark }), operations: 1000 };
  const perOperation = [
    { ...row.perOperation[0]!, operation: "READ", count: reads },
    { ...row.perOperation[0]!, operation: "UPDATE", count: 1000 - reads },
  ];
  expect(describeOperationMix({ groups: [{ rows: [{ ...row, perOperation }] }] })).toBe(text);
});

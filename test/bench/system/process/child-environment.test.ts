import { expect, test } from "vitest";
import { createChildEnvironment } from "../../../../bench/system/process/child-environment.ts";

test("child processes inherit the environment, except what would break or slow them", () => {
  const given = Object.freeze({
    HOME: "/data",
    NODE_OPTIONS: "--input-type module --max-semi-space-size=64",
    NODE_V8_COVERAGE: "coverage",
    WATCH_REPORT_DEPENDENCIES: "1",
  });
  expect(createChildEnvironment(given)).toEqual({
    HOME: "/data",
    NODE_OPTIONS: " --max-semi-space-size=64",
    NODE_V8_COVERAGE: "",
    GLIBC_TUNABLES: "glibc.malloc.hugetlb=1",
  });
});

// Checks that docs/reference/workloads.md lists every workload, and every property with its
// default.

import fs from "node:fs";
import { describe, expect, test } from "vitest";
import { PATTERNS } from "../../workloads/catalogue.ts";
import { createTestWorkload } from "../workloads/patterns/patterns.ts";

const page = fs.readFileSync("docs/reference/workloads.md", "utf8");

describe.each(PATTERNS.map(({ name }) => name))("%s", (name) => {
  test("is documented with its properties", () => {
    expect(page).toContain(`| \`${name}\` |`);
    if (name === "mixgraph" || name === "trace") return;
    const { valuesize, ...others } = createTestWorkload(name).properties;
    expect(valuesize).toBeDefined();
    const rows = page.split("\n").filter((row) => row.startsWith("| "));
    for (const [property, value] of Object.entries(others)) {
      const row = rows.find((each) => each.includes(`\`${property}\``) && each.includes(value));
      expect(row, `${property}, ${value}`).toBeDefined();
    }
  });
});

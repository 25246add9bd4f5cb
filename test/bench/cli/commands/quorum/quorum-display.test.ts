import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { makeCostProfile } from "../../../../support/cost-profile.ts";
import { newDir } from "../../new-dir.ts";
import { cli } from "../../run-cli.ts";

test("a fixed rate gets no bars, and the progress names a killed node", async () => {
  const profile = path.join(newDir(), "costs.json");
  fs.writeFileSync(profile, JSON.stringify(makeCostProfile()));
  const levels = "--read-level QUORUM --write-level QUORUM";
  const load = "--rate 500 --records 100 --operations 500";
  const line = `quorum ${levels} ${load} --p99 500 --survive nodes=1 --costs`;
  const { out, err } = await cli(...line.split(" "), profile);
  expect(out).toContain("ops/s");
  expect(out).not.toContain("█");
  expect(err.match(/write-read, kill n3: /g)).toHaveLength(1);
});

import fs from "node:fs";
import { expect, test } from "vitest";
import { findCore, moveToCore } from "../../../../../bench/methods/gate/slices/same-core.ts";
import { hasProc } from "../../../../skips/skips.ts";

function readStatus(name: string): string {
  const status = fs.readFileSync("/proc/thread-self/status", "utf8");
  return new RegExp(`^${name}:\\s*(.*)`, "m").exec(status)![1]!;
}

test.skipIf(!hasProc())("a thread moves to a core without being pinned (needs /proc)", () => {
  const allowed = readStatus("Cpus_allowed_list");
  const cores = allowed.split(/[,-]/).map(Number);
  let arrivals = 0;
  for (let i = 0; i < 100; i++) {
    const core = cores.find((each) => each !== findCore()) ?? cores[0];
    moveToCore(core);
    if (findCore() === core) arrivals++;
  }
  // The scheduler may move the thread again at any time.
  expect(arrivals).toBeGreaterThan(50);
  moveToCore(1023);
  moveToCore(5000);
  expect(readStatus("Cpus_allowed_list")).toBe(allowed);
});

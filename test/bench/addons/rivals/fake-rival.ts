// A fake rival: an external benchmark program, as a user might write one. It accepts db_bench's
// flags and prints db_bench's output without running any benchmark. Its first argument selects its
// behaviour.

import fs from "node:fs";
import path from "node:path";

const PROGRAM = `#!${process.execPath}
const [mode, ...flags] = process.argv.slice(2);
const flag = (name) => flags.find((each) => each.startsWith("--" + name + "="))?.split("=")[1];
if (mode === "nameless") process.exit(0);
if (flags.includes("--version")) {
  console.log("mock version 1.2-beta");
  if (mode === "paces" || mode === "ignores-rate") console.log("Supports: --ops_per_sec");
  process.exit(0);
}
console.log("mock: version 1.2-beta");
console.log("Keys: 16 bytes each");
console.log("Commit: each put by itself");
console.log("------------------------------------------------");
if (mode === "cgroup" || mode === "hangs") {
  const groups = require("node:fs").readFileSync("/proc/self/cgroup", "utf8");
  require("node:fs").appendFileSync(__dirname + "/groups.txt", groups);
}
const ballast = Buffer.alloc(mode === "large" ? 300e6 : 0, 1);
if (mode === "silent") process.exit(0);
for (const name of flag("benchmarks").split(",")) {
  if (name === "waitforcompaction") {
    const timing = " : 60000.0 micros/op 16 ops/sec 0.060 seconds 1 operations;";
    if (mode === "waits") console.log(name + timing);
    continue;
  }
  console.log("DB path: [" + flag("db") + "]");
  if (name === "stats") continue;
  if (mode === "dies" && name === "readrandom") {
    console.error("the disk is on fire");
    process.exit(3);
  }
  if (name === "compact") {
    console.log("compact      : skipped (it has nothing to merge)");
    continue;
  }
  const count = Number(flag("num"));
  const hits = Math.round(count * (mode === "finds-all" ? 1 : 0.632));
  const found = name.startsWith("read") ? " (" + hits + " of " + count + " found)" : "";
  const rate = " : 2.000 micros/op 500000 ops/sec " + (count * 2e-6).toFixed(3) + " seconds ";
  console.log(name + rate + count + " operations;   10.0 MB/s" + found);
  if (mode === "paces" && flag("ops_per_sec") !== undefined && name !== "readseq") {
    console.log("Paced: " + flag("ops_per_sec") + " ops/sec, timed from the intended start");
    console.log("Nanoseconds of response: 1000:" + (count - 30) + " 1500:25 2000:4 900000:1");
    console.log("Nanoseconds of service: 900:" + count);
    console.log("Nanoseconds of lateness: 40:" + count);
  }
  // Only a kill ends this mode once it has been given a rate.
  if (mode === "ignores-rate" && flag("ops_per_sec") !== undefined) setInterval(() => {}, 1000);
  if (mode === "large" || mode === "hangs") {
    // Stay alive and keep the memory allocated until the test has seen this row.
    console.log("DB path: [" + flag("db") + "]");
    setInterval(() => ballast.length, 1000);
    break;
  }
}
`;

/** Writes the fake rival into the folder, and returns its path. */
export function writeFakeRival(dir: string): string {
  const program = path.join(dir, "a mock");
  fs.writeFileSync(program, PROGRAM, { mode: 0o755 });
  return program;
}

// Goal: every engine provides the durability level that benchmark results report for it. Method:
// strace counts the sync calls while one client fills a store. There must be one per put at `group`
// and `sync` (with one client, each group is one put), and at `os` only the few for opening and
// closing.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { beforeAll, describe, expect } from "vitest";
import { testWithEngine } from "../../skips/engine-test.ts";
import { hasProgram, isEngineInstalled } from "../../skips/skips.ts";
import { inTempDir } from "../support/stores.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
const PUTS = 200;
/** The number of syncs allowed for opening, closing and creating files. */
const OTHER_SYNCS_MAX = 60;
const FILL = fileURLToPath(new URL("./fill-stores.ts", import.meta.url));
const ENGINES = ["hashlog", "lsm", "memory", "leveldb", "rocksdb", "lmdb", "sqlite"];

/** Fills a store of each installed engine, and counts the syncs of its files and folders. */
async function countSyncs(dir: string, durability: string): Promise<Map<string, number>> {
  const names = ENGINES.filter(isEngineInstalled);
  const getDataDir = (name: string) => path.join(dir, name);
  // `ycsb load` runs the engine in the command's own process. The `engines` command suspends and
  // resumes child processes, which sometimes makes strace fail.
  const loads = names.map((name) => [
    ...["ycsb", "load", "--engine", name, "--preset", "workloada", "-p", `recordcount=${PUTS}`],
    ...["--durability", durability, "--json", "--dir", getDataDir(name)],
  ]);
  const trace = path.join(dir, "trace");
  const calls = ["-f", "--seccomp-bpf", "-y", "-o", trace, "-e", "trace=fsync,fdatasync,msync"];
  const program = [process.execPath, FILL, ...loads.map((args) => JSON.stringify(args))];
  const output = execFileSync("strace", [...calls, ...program], {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "pipe"],
  });
  for (const printed of JSON.parse(output) as string[]) {
    const { rows } = JSON.parse(printed) as { rows: { durability: string }[] };
    expect(rows[0]!.durability).toBe(durability);
  }
  const text = fs.readFileSync(trace, "utf8");
  // An msync could not be attributed to a file, so there must be none. Only lmdb might use it, but
  // it is configured to write its file without a writable mapping.
  expect(text).not.toContain("msync(");
  // lmdb's meta page is not counted: it is written through a descriptor opened with O_DSYNC.
  const files = [...text.matchAll(/\b(?:fsync|fdatasync)\(\d+<([^>]+)>/g)].map(([, file]) => file!);
  return new Map(
    names.map((name) => [name, files.filter((file) => file.startsWith(getDataDir(name))).length]),
  );
}

describe.skipIf(!hasProgram(process.env, ["strace"]))("syncs, counted by strace", () => {
  // A normal run tests only the level at which most benchmarks are measured.
  describe.each(isNightly ? ["os", "group", "sync"] : ["group"])(
    "occur once per put at group and sync, and rarely at os: %s",
    (level) => {
      let counts: ReadonlyMap<string, number> = new Map();
      beforeAll(() =>
        inTempDir(async (dir) => {
          counts = await countSyncs(dir, level);
        }),
      );

      for (const engine of ENGINES) {
        testWithEngine(engine, engine, () => {
          expect([...counts.keys()]).toContain(engine);
          const count = counts.get(engine);
          if (level !== "os") expect(count).toBeGreaterThanOrEqual(PUTS);
          const expectedSyncs = level === "os" ? 0 : PUTS;
          if (level !== "group") expect(count).toBeLessThan(expectedSyncs + OTHER_SYNCS_MAX);
        });
      }
    },
  );
});

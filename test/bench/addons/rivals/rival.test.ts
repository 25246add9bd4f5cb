// Tests rivals: user-supplied programs that accept db_bench's flags and are compared with the
// built-in engines.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { findRival } from "../../../../bench/addons/rivals/db-bench/program.ts";
import { executeRivalTrial } from "../../../../bench/addons/rivals/rival-target.ts";
import { SILENT_PROGRESS } from "../../../../bench/measure/progress.ts";
import type { PlannedRun } from "../../../../bench/plan/planned-run.ts";
import { type Result, resultSchema } from "../../../../reports/model/result.ts";
import { hasProc, listBuiltRivals } from "../../../skips/skips.ts";
import { cli, inProcessCli } from "../../cli/run-cli.ts";
import { writeFakeRival } from "./fake-rival.ts";

let dir = "";
let program = "";

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-rival-"));
  program = writeFakeRival(dir);
});

afterEach(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

function buildArgs(rivals: readonly string[], ...more: string[]): string[] {
  const rivalFlags = rivals.flatMap((rival) => ["--rival", rival]);
  const size = ["--records", "20000", "--dir", path.join(dir, "data")];
  return ["engines", "--engines", "memory", ...size, ...rivalFlags, ...more];
}

function compare(rivals: readonly string[], ...more: string[]): Promise<Result> {
  return compareWith(inProcessCli, rivals, ...more);
}

async function compareWith(
  run: typeof cli,
  rivals: readonly string[],
  ...more: string[]
): Promise<Result> {
  const { exit, out, err } = await run(...buildArgs(rivals, "--json", ...more));
  expect(exit, err).toBe(0);
  return resultSchema.parse(JSON.parse(out));
}

const READS = ["--benchmarks", "fillrandom,readrandom"];

test("a rival gets rows alongside the engines, with its settings and return counts", async () => {
  const result = await compare([`"${program}" plain`], ...READS);
  const rivalRows = result.rows.filter(({ engine }) => engine === "mock");
  expect(rivalRows.map(({ benchmark }) => benchmark)).toEqual([
    ...["fillrandom", "readafterwrites", "readrandom"],
  ]);
  expect(rivalRows[2]).toMatchObject({
    engineVersion: "1.2-beta",
    operations: 20_000,
    opsPerSec: 500_000,
    stats: { userBytesRead: Math.round(0.4 * 2 ** 20) },
  });
  expect(rivalRows[2]!.perOperation[0]!.returns).toEqual({ OK: 12_640, NOT_FOUND: 7360 });
  expect(rivalRows[2]!.notes).toContain(
    "reported settings: Keys: 16 bytes each; Commit: each put by itself",
  );
  expect(result.rows.map(({ incomparable }) => incomparable)).toEqual(
    result.rows.map(() => undefined),
  );
});

test("a rival that times its compaction wait gets a throughput that includes it", async () => {
  const { rows } = await compare([`"${program}" waits`], "--benchmarks", "fillrandom");
  expect(rows.at(-1)!.settled).toEqual({ ms: 60, opsPerSec: 200_000 });
});

test("a rival's row has its CPU time and peak memory on systems with /proc", async () => {
  const interrupt = new AbortController();
  const run = {
    engine: "mock",
    rival: { program: findRival(`"${program}" large`) },
    workload: { name: "fillseq", records: 50_000_000, operations: 1 },
    offer: { kind: "closed" },
    seed: 1,
  } as PlannedRun;
  const observer = { signal: interrupt.signal, progress: SILENT_PROGRESS };
  const rows: Result["rows"] = [];
  for await (const row of executeRivalTrial({ runs: [run] }, observer, dir)) {
    rows.push(row);
    interrupt.abort();
  }
  const { cpuNs = 0, peakAnonymousBytes = 0 } = rows[0]!.costs ?? {};
  expect([cpuNs > 0, peakAnonymousBytes > 300e6]).toEqual([hasProc(), hasProc()]);
});

test("omits a benchmark that a rival skips, and readafterwrites after compact", async () => {
  const flags = ["--json", "--benchmarks", "fillrandom,compact,readrandom"];
  const { exit, out, err } = await inProcessCli(...buildArgs([`"${program}" plain`], ...flags));
  expect(exit, err).toBe(0);
  const rivalRows = resultSchema
    .parse(JSON.parse(out))
    .rows.filter(({ engine }) => engine === "mock");
  expect(rivalRows.map(({ benchmark }) => benchmark)).toEqual(["fillrandom", "readrandom"]);
});

test("the same program given twice yields two stores", async () => {
  const result = await compare([`"${program}" a`, `"${program}" b`], "--benchmarks", "fillseq");
  expect(result.rows.map(({ engine }) => engine)).toEqual(["memory", "mock", "mock#2"]);
});

test("a rival that finds different keys is marked in the table and in the result", async () => {
  const rivals = [`"${program}" plain`, `"${program}" finds-all`];
  const { out } = await inProcessCli(...buildArgs(rivals, ...READS));
  expect(out).toMatch(/^mock#2 +1 .*\(not comparable\)/m);
  expect(out).not.toMatch(/^(mock|memory) .*\(not comparable\)/m);
  expect(out.replace(/\n +/g, " ")).toContain(
    "Not comparable: mock#2 readafterwrites run 1 and 1 other run: it found 20,000 keys, whereas",
  );
  const { rows } = await compare(rivals, ...READS);
  const marked = rows.filter(({ incomparable }) => incomparable !== undefined);
  expect(marked.map(({ engine, benchmark }) => `${engine} ${benchmark}`)).toEqual([
    ...["mock#2 readafterwrites", "mock#2 readrandom"],
  ]);
});

describe("a broken rival is reported in one line, with advice", () => {
  test.each([
    ["./nowhere", /--rival "\.\/nowhere" cannot be started \(.*not found\); check its path/],
    [
      "echo hello",
      /printed "hello --version" for --version; a program passed with --rival must print/,
    ],
    ["MOCK nameless", /printed "" for --version/],
  ])("before any benchmark runs: %s", async (command, expected) => {
    const { exit, out, err } = await inProcessCli(
      ...buildArgs([command.replace("MOCK", `"${program}"`)]),
    );
    expect({ exit, out }).toEqual({ exit: 64, out: "" });
    expect(err.trim().split("\n")).toHaveLength(1);
    expect(err).toMatch(expected);
  });

  test.each([
    ["dies", /ENGINE_IO: mock exited with code 3: the disk is on fire; /],
    [
      "silent",
      /ENGINE_IO: mock exited without printing a result line for fillrandom; it must print one in/,
    ],
  ])("during a run, while the engines continue: %s", async (mode, expected) => {
    const { exit, out, err } = await inProcessCli(
      ...buildArgs([`"${program}" ${mode}`], "--json", ...READS),
    );
    expect(exit).toBe(70);
    expect(err.trim().split("\n").at(-1)).toMatch(expected);
    const { rows, skipped } = resultSchema.parse(JSON.parse(out));
    const engines = rows.filter(({ engine }) => engine === "memory");
    expect(engines.map(({ benchmark }) => benchmark)).toContain("readrandom");
    expect(skipped.map(({ engine }) => engine)).toEqual(["mock"]);
  });

  test("--rival requires --suite db_bench", async () => {
    const wrong = await inProcessCli(...buildArgs([`"${program}" plain`], "--suite", "ycsb"));
    expect(wrong.exit).toBe(64);
    expect(wrong.err).toContain("--rival requires --suite db_bench");
  });
});

const builtRivals = listBuiltRivals(process.env);

describe.skipIf(builtRivals.length === 0)(
  "the rivals in bench/addons/rivals/programs (needs RINGBENCH_RIVALS)",
  () => {
    const BENCHMARKS =
      "fillsync,fillbatch,fillseq,fillrandom,overwrite,readafterwrites,readrandom,readmissing," +
      "readseq,readreverse,seekrandom,deleterandom";

    test("each rival runs the steady benchmarks, but no fill, for their time", async () => {
      const benchmarks = "fillseq,overwrite,readmissing,seekrandom";
      const { rows } = await compareWith(
        cli,
        builtRivals,
        "--benchmarks",
        benchmarks,
        "--time",
        "1s",
      );
      for (const { engine, benchmark, endedByTime = false } of rows) {
        expect(endedByTime, `${engine} ${benchmark}`).toBe(benchmark !== "fillseq");
      }
    });

    test("each rival finds the same keys as the engines, and returns as many bytes", async () => {
      const result = await compareWith(cli, builtRivals, "--benchmarks", BENCHMARKS);
      const names = [...new Set(result.rows.map(({ engine }) => engine))];
      expect(names).toHaveLength(1 + builtRivals.length);
      for (const name of BENCHMARKS.split(",")) {
        const rows = result.rows.filter(({ benchmark }) => benchmark === name);
        expect(rows.map(({ engine }) => engine)).toEqual(names);
        const [ours, ...theirs] = rows;
        for (const { engine, incomparable, stats, operations } of theirs) {
          const label = `${engine} ${name}`;
          expect(incomparable, label).toBeUndefined();
          expect(operations / ours!.operations, label).toBeCloseTo(1, 1);
          if (!/^(?:read|seek)/.test(name)) continue;
          // Rivals print their throughput rounded to 0.1 MB/s, hence the tolerance.
          const expected = name === "readmissing" ? 0 : 116 * countFoundKeys(rows, engine);
          expect(Math.abs((stats.userBytesRead as number) - expected), label).toBeLessThan(
            0.05 * expected + 1e5,
          );
        }
      }
    });

    test("each rival confirms a fixed rate for the benchmarks that the engines pace", async () => {
      const flags = ["--operations", "1000", "--rate", "50000.5"];
      const benchmarks = "fillbatch,overwrite,readmissing,readseq,seekrandom,deleterandom";
      const { rows } = await compareWith(cli, builtRivals, "--benchmarks", benchmarks, ...flags);
      const loops = [...Map.groupBy(rows, ({ engine }) => engine).values()].map((own) => {
        return own.map(({ loop }) => loop.kind).join();
      });
      expect(loops).toEqual(
        ["memory", ...builtRivals].map(() => "closed,open,open,closed,open,open"),
      );
    });

    test("a rival's response times include the wait for all earlier operations", async () => {
      // At this rate, every operation is due almost at the start.
      const flags = ["--benchmarks", "fillseq", "--rate", "1000000000"];
      const { rows } = await compareWith(cli, builtRivals, ...flags);
      for (const { engine, perOperation } of rows) {
        const { service, response, count } = perOperation[0]!;
        expect(response!.max, engine).toBeGreaterThan(0.99 * (service!.mean - 1) * count);
      }
    });

    test("compact leaves no records in fjall's memtable", () => {
      const db = path.join(dir, "db");
      const command = `${builtRivals[0]} --db=${db} --num=20000 --benchmarks=fillseq,compact`;
      expect(spawnSync("/bin/sh", ["-c", command]).status).toBe(0);
      const tables = fs.globSync("keyspaces/*/tables/*", { cwd: db });
      const sizes = tables.map((name) => fs.statSync(path.join(db, name)).size);
      expect(Math.max(0, ...sizes)).toBeGreaterThan(20_000 * 50);
    });

    test("an unknown flag or benchmark is rejected with an error that names it", () => {
      for (const command of builtRivals) {
        const run = (...flags: string[]) => {
          const args = [
            "-c",
            `exec ${command} "$@"`,
            "sh",
            `--db=${path.join(dir, "db")}`,
            ...flags,
          ];
          return spawnSync("/bin/sh", args, { encoding: "utf8" });
        };
        expect(run("--nmu=1").stderr, command).toContain("nmu");
        const wrong = run("--num=10", "--benchmarks=mixgraph");
        expect(wrong.status, command).toBe(1);
        expect(wrong.stderr, command).toContain(
          "has no benchmark mixgraph: remove it from --benchmarks",
        );
      }
    });
  },
);

function countFoundKeys(rows: Result["rows"], engine: string): number {
  const { perOperation } = rows.find((row) => row.engine === engine)!;
  return perOperation.reduce((sum, { returns }) => sum + (returns.OK ?? 0), 0);
}

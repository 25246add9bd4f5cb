// A heading states the properties that decide the result, and those that the user has set.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { toRunSet } from "../../../../bench/methods/gate/run-set.ts";
import { resultSchema } from "../../../../reports/model/result.ts";
import { fakeCli, inProcessCli } from "../run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-headings-"));
afterAll(() => fs.rmSync(dir, { recursive: true }));

let count = 0;

/** Returns the terminal's text on one line, the conditions in the report, and the result. */
async function run(command: string, cli = inProcessCli) {
  const folder = path.join(dir, `out-${count++}`);
  const { exit, out, err } = await cli(...command.split(" "), "--out", folder);
  expect(exit, err).toBe(0);
  const read = (name: string) => fs.readFileSync(path.join(folder, name), "utf8");
  const page = read("report.html");
  return {
    terminal: out.replaceAll(/\s+/g, " "),
    page,
    conditions: [...page.matchAll(/<p class="conditions">([^<]*)/g)].map(([, text]) => text),
    result: resultSchema.parse(JSON.parse(read("result.json"))),
  };
}

const ENGINES = "engines --engines memory --records 50 --warmup 0";

test("engines states where the scans of queue start, also by default", async () => {
  const { terminal, conditions, page } = await run(`${ENGINES} --workload queue,time-series`);
  for (const [i, text] of ["scans start 100 records before the head", "100 series"].entries()) {
    expect(terminal).toContain(text);
    expect(conditions[i]).toContain(text);
    expect(page).toContain(`${text}</small></h2>`);
  }
  expect(page).toContain("Measured with durability");
});

test("engines states the properties of each workload, but baselines stay the same", async () => {
  const properties = "--property queue.peekbehind=1000000 --property mix.skew=0";
  const { terminal, conditions, result } = await run(
    `${ENGINES} --workload queue,mix ${properties}`,
  );
  expect(terminal).toMatch(/queue \([^)]*scans start 1,000,000 records before the head\)/);
  expect(terminal).toMatch(/mix \([^)]*skew 0\)/);
  expect(conditions.map((text) => text!.includes("skew 0"))).toEqual([false, true]);
  const rows = result.rows.map(({ properties: _, decidingProperties: __, ...row }) => row);
  expect(toRunSet(result)).toEqual(toRunSet({ ...result, rows }));
});

test("a queue without scans says nothing about their start", async () => {
  const { terminal } = await run(`${ENGINES} --workload queue --property peekproportion=0`);
  expect(terminal).toMatch(/closed loop peekproportion 0 (with )?engine /);
});

test.each([
  ["--reads 90% --skew 0.5", "skew 0.5"],
  ["--workload workloada --property writeallfields=true", "writeallfields true"],
])("choose %s states its properties", async (flags, text) => {
  const command = `choose --engines lsm,hashlog --data 1MB --seconds 1 ${flags}`;
  const { terminal, conditions } = await run(command, fakeCli);
  expect(terminal).toContain(text);
  expect(conditions[0]).toContain(text);
  expect(conditions[0]).not.toContain("proportion");
});

test.each(["", " --staleness 0", " --staleness 0 --nodes 3,4"])(
  "quorum%s states its properties",
  async (flags) => {
    const sizes = "--n 1 --records 20 --operations 40 --clients 2";
    const { terminal, page } = await run(`quorum ${sizes} --property writesback=7${flags}`);
    expect(terminal).toContain("Workload write-read: writesback 7.");
    expect(page).toContain("writesback 7");
  },
);

test("the report of ycsb states the properties that differ from the preset", async () => {
  const store = `--engine hashlog --dir ${path.join(dir, "ycsb")} --preset workloada`;
  const properties = "-p recordcount=20 -p readproportion=0.50 -p insertorder=ordered";
  const { conditions, result } = await run(`ycsb load ${store} ${properties}`);
  expect(result.rows[0]!.properties).toEqual({ insertorder: "ordered" });
  expect(conditions[0]).toContain("insertorder ordered");
});

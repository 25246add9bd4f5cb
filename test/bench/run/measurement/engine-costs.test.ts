// Runs real engines, and checks their costs against the files that they leave and the work done.

import fs from "node:fs";
import path from "node:path";
import { expect, test, vi } from "vitest";
import { DiskMeter } from "../../../../bench/measure/costs/disk-meter.ts";
import { DISK_BYTES, SPACE_AMPLIFICATION } from "../../../../reports/analysis/metrics/metrics.ts";
import type { Result, Row } from "../../../../reports/model/result.ts";
import { listNotes } from "../../../../reports/text/notes.ts";
import { writeEngineVariant } from "../../../support/changed-engine.ts";
import { newDir } from "../../cli/new-dir.ts";
import { inProcessCli } from "../../cli/run-cli.ts";

const MIB = 2 ** 20;

async function measure(args: string): Promise<Result> {
  const { out } = await inProcessCli("engines", ...args.split(" "), "--dir", newDir(), "--json");
  return JSON.parse(out);
}

test("a file counts with its length or its blocks, whichever is less, and without reserves", () => {
  const dir = newDir();
  fs.mkdirSync(path.join(dir, "tables"));
  fs.writeFileSync(path.join(dir, "tables", "short"), "abc");
  fs.writeFileSync(path.join(dir, "sparse"), Buffer.alloc(MIB, 1));
  fs.truncateSync(path.join(dir, "sparse"), 100 * MIB);
  const meter = new DiskMeter(dir);
  expect(meter.addSize({ diskBytes: 7, reservedDiskBytes: 0 }).diskBytes).toBe(MIB + 3);
  expect(meter.addSize({ reservedDiskBytes: 1000 }).diskBytes).toBe(MIB + 3 - 1000);
  fs.rmSync(path.join(dir, "sparse"));
  expect(meter.addSize({ reservedDiskBytes: 0 }).diskBytes).toBe(3);
  expect(meter.peakBytes).toBeGreaterThan(MIB + 3);
});

test("on ZFS, whose blocks are late and compressed, a file counts to the end of its data", () => {
  const dir = newDir();
  const data = Buffer.alloc(MIB, 1);
  fs.writeFileSync(path.join(dir, "table"), Buffer.concat([data, Buffer.alloc(MIB), data]));
  fs.writeFileSync(path.join(dir, "log"), data);
  fs.truncateSync(path.join(dir, "log"), 100 * MIB);
  const { statSync } = fs;
  using _type = vi.spyOn(fs, "statfsSync").mockReturnValue({ type: 0x2fc12fc1 } as never);
  using _blocks = vi.spyOn(fs, "statSync").mockImplementation((file) => {
    return Object.assign(statSync(file), { blocks: 1 });
  });
  const meter = new DiskMeter(dir);
  const { diskBytes } = meter.addSize({ reservedDiskBytes: 0 });
  expect(diskBytes).toBeGreaterThanOrEqual(4 * MIB);
  expect(diskBytes).toBeLessThan(4.2 * MIB);
  expect(meter.peakBytes).toBe(diskBytes);
});

test("an engine that keeps nothing in its folder keeps its own size", () => {
  expect(new DiskMeter(newDir()).addSize({ diskBytes: 7 })).toEqual({ diskBytes: 7 });
});

test("the size that an engine claims is replaced, in the row and in its samples", async () => {
  const modest = `{ async open(options) {
    const engine = await memoryModule.open(options);
    const stats = engine.stats.bind(engine);
    return Object.assign(engine, { stats: () => ({ ...stats(), diskBytes: 1 }) });
  } }`;
  const file = writeEngineVariant(newDir(), "modest", modest);
  const size = "--records 2000 --value 1000 --compression-ratio 1 --operations 100";
  const [row] = (await measure(`--engines ${file} --workload workloadb ${size}`)).rows as [Row];
  for (const { stats } of [row, ...row.samples!]) {
    expect(stats.diskBytes).toBeGreaterThan(2e6);
    // The log has reserved more than this beyond its data.
    expect(stats.diskBytes).toBeLessThan(2.4e6);
  }
});

test("the statistics of an engine leave out the warm-up", async () => {
  const size = "--records 100 --value 1000 --operations 100 --warmup 5000";
  const [row] = (await measure(`--engines hashlog --workload workloadc ${size}`)).rows as [Row];
  expect(row.stats.userBytesRead).toBeGreaterThanOrEqual(100 * 1000);
  expect(row.stats.userBytesRead).toBeLessThan(200 * 1000);
});

test("inserts and deletes leave the space amplification known", async () => {
  const mix = "--property insertproportion=3 --property deleteproportion=1";
  const rest = "--property readproportion=0 --property updateproportion=0";
  const size = "--records 1000 --operations 2000 --value 1000 --compression-ratio 1";
  const [row] = (await measure(`--engines hashlog --workload mix ${mix} ${rest} ${size}`)).rows as [
    Row,
  ];
  // `hashlog` counts its keys exactly.
  const growth = row.liveBytes!.end / row.liveBytes!.start;
  expect(growth / (Number(row.stats.keys) / 1000)).toBeCloseTo(1, 1);
  expect(row.growthFactor).toBeUndefined();
  expect(SPACE_AMPLIFICATION.read(row)).toBeGreaterThan(1);
  expect(SPACE_AMPLIFICATION.read(row)).toBeLessThan(1.5);
});

test("the size after inserts for a set time is that of the stated data", async () => {
  const mix = "--property insertproportion=1 --property readproportion=0";
  const size = "--records 20 --value 1000 --compression-ratio 1 --time 200ms --warmup 0";
  const result = await measure(
    `--engines hashlog --workload mix ${mix} --property updateproportion=0 ${size}`,
  );
  const [row] = result.rows as [Row];
  expect(row.growthFactor! * 20).toBeCloseTo(Number(row.stats.keys));
  expect(DISK_BYTES.read(row)! / 20_000).toBeGreaterThan(1);
  expect(DISK_BYTES.read(row)! / 20_000).toBeLessThan(1.3);
  expect(listNotes([result]).some(({ text }) => text.startsWith("Inserts grew"))).toBe(true);
});

test("the table has the size after a fill, and both sizes for a compaction", async () => {
  const args = "--engines hashlog --benchmarks fillseq,overwrite,compact --records 2000";
  const { out } = await inProcessCli("engines", ...args.split(" "), "--dir", newDir());
  const [fill, , compact] = out.split(/^(?=overwrite|compact)/m) as [string, string, string];
  expect(fill).toMatch(/ disk\n.*KiB\n/);
  const [, before, after] = /before +disk\n.* ([\d.]+) KiB +([\d.]+) KiB\n/.exec(compact)!;
  expect(Number(before)).toBeGreaterThan(1.5 * Number(after));
});

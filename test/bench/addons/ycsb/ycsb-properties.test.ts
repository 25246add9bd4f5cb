// Tests the YCSB properties that configure the client or its report, from the command line.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { summarizeLog } from "../../../../reports/addons/hlog/log-summary.ts";
import { decodeBase64 } from "../../../../reports/hdr/codec.ts";
import { type Result, resultSchema } from "../../../../reports/model/result.ts";
import { cli } from "../../cli/run-cli.ts";

let root: string;
let dir: string;

beforeAll(() => {
  root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-properties-"));
});

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(root, "test-"));
});

afterAll(() => {
  fs.rmSync(root, { recursive: true, force: true });
});

const SIZES = ["recordcount=200", "fieldlength=10", "operationcount=400"];

function toPropertyArgs(...properties: string[]): string[] {
  return [...SIZES, ...properties].flatMap((property) => ["-p", property]);
}

function runNull(...properties: string[]) {
  const store = ["--engine", "null", "--preset", "workloadc"];
  return cli("ycsb", "run", ...store, ...toPropertyArgs(...properties));
}

describe("reporting properties", () => {
  test("exporter selects text, one JSON object per line, or a JSON array", async () => {
    const prefix = "exporter=site.ycsb.measurements.exporter.";
    const text = await runNull(`${prefix}TextMeasurementsExporter`);
    expect(text.out).toContain("[READ], Operations, 400\n");
    const operations = { metric: "READ", measurement: "Operations", value: 400 };
    const objects = await runNull(`${prefix}JSONMeasurementsExporter`);
    const lines = objects.out.trimEnd().split("\n");
    expect(lines.map((line) => JSON.parse(line))).toContainEqual(operations);
    const array = await runNull(`${prefix}JSONArrayMeasurementsExporter`);
    expect(JSON.parse(array.out)).toContainEqual(operations);
  });

  test("exportfile redirects the results from standard output to a file", async () => {
    const file = path.join(dir, "results.txt");
    const { exit, out } = await runNull(`exportfile=${file}`);
    expect(exit).toBe(0);
    expect(out).toBe("");
    expect(fs.readFileSync(file, "utf8")).toContain("[READ], Return=OK, 400\n");
  });

  test("hdrhistogram.percentiles selects the percentiles and their order", async () => {
    const { out } = await runNull("hdrhistogram.percentiles=99.9,1,50");
    const found = [...out.matchAll(/\[READ\], ([\w.]+)PercentileLatency/g)].map(([, name]) => name);
    expect(found).toEqual(["99.9", "1st", "50th"]);
  });

  test("measurement.interval=intended prints response times without a prefix", async () => {
    const loadProperties = ["target=2000", "threadcount=2"];
    const intended = await runNull("measurement.interval=intended", ...loadProperties);
    expect(intended.out).toContain("[READ], Operations, 400\n");
    expect(intended.out).not.toContain("Intended-");
    const op = await runNull("measurement.interval=op", ...loadProperties);
    expect(op.out).toContain("[READ], Operations, 400\n");
  });

  test.each([
    ["op", ["READ"]],
    ["intended", ["READ"]],
    ["both", ["Intended-READ", "READ"]],
  ])(
    "hdrhistogram.fileoutput writes the logs for measurement.interval=%s",
    async (intervalKind, names) => {
      const files = ["hdrhistogram.fileoutput=true", `hdrhistogram.output.path=${dir}/run-`];
      const { exit } = await runNull(
        ...files,
        `measurement.interval=${intervalKind}`,
        "target=4000",
      );
      expect(exit).toBe(0);
      expect(fs.readdirSync(dir).sort()).toEqual(names.map((name) => `run-${name}.hdr`));
      for (const name of names) {
        const text = fs.readFileSync(path.join(dir, `run-${name}.hdr`), "utf8");
        expect(text).toContain(`#[Logging for: ${name}]\n`);
        expect(summarizeLog(text).totalCount).toBe(400);
      }
    },
  );

  test("no log is written without hdrhistogram.fileoutput", async () => {
    await runNull(`hdrhistogram.output.path=${dir}/run-`);
    expect(fs.readdirSync(dir)).toEqual([]);
  });

  test("a value that YCSB interprets in a surprising way causes a warning", async () => {
    const { err } = await runNull("insertorder=random");
    expect(err).toMatch(/^ringbench: insertorder=random is neither hashed nor ordered; .*$/m);
  });

  test("the compression ratio of the values is printed, and saved in the config", async () => {
    const out = path.join(dir, "report");
    const store = ["--engine", "null", "--preset", "workloada", "--out", out];
    const ratio = ["fieldlength=1000", "ringbench.compressionratio=0.3"];
    const { exit, err } = await cli("ycsb", "run", ...store, ...toPropertyArgs(...ratio));
    expect(exit).toBe(0);
    const line =
      /^ringbench: values compress to ([\d.]+) % of their size by lz4, ([\d.]+) % by deflate, .*$/m;
    const [, lz4, deflate] = line.exec(err)!;
    expect(Math.abs(Number(lz4) - 30)).toBeLessThan(6);
    const file = path.join(out, "result.json");
    const result: Result = resultSchema.parse(JSON.parse(fs.readFileSync(file, "utf8")));
    const compression = result.config.compression as Record<string, number>;
    expect(compression.lz4Ratio! * 100).toBeCloseTo(Number(lz4), 0);
    expect(compression.deflateRatio! * 100).toBeCloseTo(Number(deflate), 0);
    expect(compression.sampleBytes).toBeGreaterThan(200_000);
    expect(result.config.properties).toMatchObject({ fieldlength: "1000", readproportion: "0.5" });
  });
});

describe("failed inserts during a load", () => {
  /** Writes a variant of the memory engine whose first `times` puts fail. */
  function writeFlakyEngine(times: number): string {
    const file = path.join(dir, `flaky-${times}.mjs`);
    const memory = path.resolve("engines/memory/memory.ts");
    const errors = path.resolve("engines/errors.ts");
    fs.writeFileSync(
      file,
      `import { memoryModule } from ${JSON.stringify(memory)};
       import { EngineError } from ${JSON.stringify(errors)};
       export const engine = { ...memoryModule, name: "flaky", version: () => "1",
         open: async (options) => {
           const engine = await memoryModule.open(options);
           const put = engine.put.bind(engine);
           let left = ${times};
           engine.put = (key, value) => {
             if (left-- > 0) throw new EngineError("ENGINE_IO", "the cable is loose");
             return put(key, value);
           };
           return engine;
         } };`,
    );
    return file;
  }

  async function load(failures: number, ...properties: string[]) {
    const store = ["--engine", writeFlakyEngine(failures), "--dir", path.join(dir, "data")];
    // At any other durability, the engine would also go through the crash cases of `conform`.
    const preset = ["--preset", "workloada", "--durability", "memory", "--json"];
    return cli("ycsb", "load", ...store, ...preset, ...toPropertyArgs(...properties));
  }

  const getInsertReturns = (out: string) =>
    resultSchema
      .parse(JSON.parse(out))
      .rows[0]!.perOperation.find(({ operation }) => operation === "INSERT")!.returns;

  test("are retried up to the retry limit, after the retry interval", async () => {
    const retry = "core_workload_insertion_retry_limit=2";
    const pause = "core_workload_insertion_retry_interval=1";
    const { exit, out, err } = await load(2, retry, pause);
    expect(getInsertReturns(out)).toEqual({ OK: 200, ERROR: 2 });
    // Each pause is at least 0.8 s.
    expect(resultSchema.parse(JSON.parse(out)).rows[0]!.elapsedNs).toBeGreaterThan(1.6e9);
    expect(err).toContain(
      "2 operations failed; first failure: flaky load: ENGINE_IO: the cable is",
    );
    expect(exit).toBe(70);
  });

  test("stop the load when no retries are left", async () => {
    const { exit, err } = await load(1);
    expect(exit).toBe(70);
    expect(err).toContain("ringbench: ENGINE_IO: the cable is loose; ");
  });

  test("do not stop the load with core_workload_insertion_keep_going_on_error", async () => {
    const { out } = await load(3, "core_workload_insertion_keep_going_on_error=true");
    expect(getInsertReturns(out)).toEqual({ OK: 197, ERROR: 3 });
  });
});

test("the intervals of a row add up to its total number of operations", async () => {
  const { out } = await cli(
    ...["ycsb", "run", "--engine", "null", "--preset", "workloadb", "--json"],
    ...toPropertyArgs("operationcount=300", "target=1000"),
  );
  const [row] = resultSchema.parse(JSON.parse(out)).rows;
  // The run takes 300 ms, so it spans several intervals of 100 ms.
  expect(row!.intervals.length).toBeGreaterThanOrEqual(2);
  const counts = row!.intervals.flatMap(({ serviceHistograms }) =>
    Object.values(serviceHistograms ?? {}).map((text) => decodeBase64(text).totalCount),
  );
  expect(counts.reduce((sum, count) => sum + count, 0)).toBe(300);
});

describe("existing YCSB property files", () => {
  const load = (file: string, ...extraArgs: string[]) =>
    cli("ycsb", "load", "--engine", "null", "-P", file, ...extraArgs);

  test("measurementtype=histogram from YCSB's template runs, with a note", async () => {
    const file = path.join(dir, "template");
    const lines = ["recordcount=10", "measurementtype=histogram", "histogram.buckets=1000"];
    fs.writeFileSync(file, lines.join("\n"));
    const { exit, out, err } = await load(file);
    expect(exit).toBe(0);
    expect(out).toContain("[INSERT], Return=OK, 10\n");
    expect(err).toContain("measurementtype=histogram: printing HdrHistogram percentiles");
  });

  test("a Java property file may be in latin1, as Java reads it", async () => {
    const file = path.join(dir, "latin1");
    fs.writeFileSync(file, "# für alle\nrecordcount=10\n", "latin1");
    expect((await load(file)).exit).toBe(0);
  });

  test("all errors are reported at once, with the file that contains them", async () => {
    const file = path.join(dir, "wrong");
    fs.writeFileSync(file, "recordcuont=1\ntable=mine\nfieldcount=0\ntarget=fast\n");
    const { exit, err } = await load(file, "-p", "target=slow", "-p", "table=usertable");
    expect(exit).toBe(64);
    expect(err).toBe(
      `ringbench: property target: "slow" is not an integer; ${file}: unknown property ` +
        '"recordcuont"; did you mean "recordcount"? property fieldcount: "0" must be at least ' +
        "1 and at most 65536\n",
    );
  });
});

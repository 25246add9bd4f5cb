import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";

const PROFILER_URL = new URL("../../../../bench/addons/explain/profiler.ts", import.meta.url).href;

/** Runs the script in its own process, because the profiler sees all threads of a process. */
function runScript(script: string, flags: string[] = []): string {
  const source = `
    import { once } from "node:events";
    import { Worker } from "node:worker_threads";
    import { ProcessProfiler } from ${JSON.stringify(PROFILER_URL)};
    async function startWorker() {
      const worker = new Worker("setInterval(() => {}, 1e6)", { eval: true, execArgv: [] });
      await once(worker, "online");
      return worker;
    }
    ${script}`;
  const args = [...flags, "--input-type=module", "--eval", source];
  return execFileSync(process.execPath, args, { encoding: "utf8", timeout: 20_000 });
}

it("profiles a worker that ends early, and one that starts late", () => {
  const output = runScript(`
    const early = await startWorker();
    const profiler = await ProcessProfiler.start("");
    profiler.beginMeasurement();
    await early.terminate();
    const late = await startWorker();
    profiler.endMeasurement();
    const { threads, notes } = await profiler.stop();
    await late.terminate();
    console.log(JSON.stringify([threads.map(({ name }) => name), notes]));`);
  expect(JSON.parse(output)).toEqual([["main", "worker 1", "worker 2"], []]);
});

it("lets the process exit while a worker is being profiled", () => {
  const script = `await startWorker(); await ProcessProfiler.start(""); process.exit(0);`;
  expect(runScript(script)).toBe("");
});

it("returns a note if the inspector is not permitted", () => {
  const script = `console.log((await (await ProcessProfiler.start("")).stop()).notes[0]);`;
  const output = runScript(script, ["--permission", "--allow-fs-read=*"]);
  expect(output).toContain("inspector is unavailable");
});

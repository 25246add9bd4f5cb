// Tests the gate on the output of another tool. A shell script named `go` stands in for that tool:
// it prints the lines of the file `results.txt` in its version, with a little noise in the times.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { cli } from "../../cli/run-cli.ts";
import { cliInChild, useCliProcess } from "../../methods/gate/cli-process.ts";

useCliProcess();

/** Runs hundreds of times, so it starts no program. The filter matches whole names. */
const FAKE_GO = `#!/bin/sh
[ -f results.txt ] || exit 1
echo "$PWD|$*|$CRITERION_HOME|$CARGO_TARGET_DIR" >> "$CALLS"
pattern=.
while [ $# -gt 0 ]; do [ "$1" != -bench ] || pattern=$2; shift; done
[ "$pattern" = . ] || [ -z "$BROKEN_FILTER" ] || exit 2
call=0
while read -r _; do call=$((call + 1)); done < "$CALLS"
noise=$((call * 7 % 11))
while read -r name time allocations; do
  case $pattern in . | *"^$name$"*) ;; *) continue ;; esac
  echo "$name 1000 $((time + noise / 10)).$((noise % 10)) ns/op $allocations allocs/op"
done < results.txt
`;
const COMMAND = "go test -bench .";
const BASE = "BenchmarkGet 100 0\nBenchmarkPut 200 3\n";

let template = "";
let dir = "";
let originalCwd = "";

const git = (...args: string[]) => {
  const identity = ["-c", "user.name=a", "-c", "user.email=a@localhost"];
  return execFileSync("git", [...identity, ...args], { encoding: "utf8" }).trim();
};
const readCalls = () => {
  const lines = fs.readFileSync(path.join(dir, "calls"), "utf8").trim().split("\n");
  return lines.map((line) => line.split("|"));
};

/** Compares with a folder, unless the flags name a commit, whose checkout takes many git calls. */
function gate(head: string, ...flags: string[]) {
  fs.writeFileSync("results.txt", head);
  const command = flags.includes("--command") ? [] : ["--command", COMMAND];
  return cliInChild("gate", "ab", "--base", "../base", ...command, ...flags);
}

beforeAll(() => {
  originalCwd = process.cwd();
  template = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-external-"));
  for (const name of ["bin", "base", "repository"]) fs.mkdirSync(path.join(template, name));
  fs.writeFileSync(path.join(template, "bin/go"), FAKE_GO, { mode: 0o755 });
  const repository = path.join(template, "repository");
  for (const name of ["base", "repository"]) {
    fs.writeFileSync(path.join(template, name, "results.txt"), BASE);
  }
  git("-C", repository, "init", "--quiet", "--template=", "--initial-branch", "main");
  git("-C", repository, "add", ".");
  git("-C", repository, "-c", "maintenance.auto=false", "commit", "--quiet", "-m", "base");
});

afterAll(() => fs.rmSync(template, { recursive: true, force: true }));

beforeEach(() => {
  dir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-external-")));
  fs.cpSync(template, dir, { recursive: true });
  vi.stubEnv("PATH", `${dir}/bin:${process.env.PATH}`);
  vi.stubEnv("CALLS", path.join(dir, "calls"));
  process.chdir(path.join(dir, "repository"));
});

afterEach(() => {
  process.chdir(originalCwd);
  vi.unstubAllEnvs();
  fs.rmSync(dir, { recursive: true, force: true });
});

describe("gate ab --command", () => {
  test("passes equal versions after five pairs, which alternate, and leaves nothing", async () => {
    const { exit, out, err } = await gate(BASE, "--base", "main");
    expect([exit, out.trim().split("\n").at(-1)]).toEqual([
      0,
      expect.stringMatching(/^unchanged: 4/),
    ]);
    expect(err).toMatch(/2 benchmarks; expected duration: /);
    const sides = readCalls().map(([cwd]) => (cwd === process.cwd() ? "h" : "b"));
    expect(sides.join("")).toBe("bhhbbhhbbh");
    expect([git("status", "--porcelain"), git("worktree", "list").split("\n").length]).toEqual([
      "",
      1,
    ]);
  });

  test("names a slowdown, and runs only that benchmark after the fifth pair", async () => {
    const { exit, out } = await gate("BenchmarkGet 100 0\nBenchmarkPut 260 3\n");
    expect(exit).toBe(1);
    expect(out.split("\n")[1]).toMatch(/^BenchmarkPut time .* regressed$/);
    expect(out).toContain("confirmed in a second round");
    const args = readCalls().map(([, given]) => given);
    expect(new Set(args.slice(0, 10))).toEqual(new Set(["test -bench ."]));
    expect(new Set(args.slice(10))).toEqual(new Set(["test -bench . -bench ^BenchmarkPut$"]));
  });

  test("separates sizes that repeat in every run, although they look like counts", async () => {
    const part = (size: number, edit: string) => `echo size: ${size}; ${COMMAND} | sed ${edit};`;
    const command = part(3071, "s/26/20/") + part(3072, "s/26/20/") + part(3073, "s/x/x/");
    const { exit, out } = await gate("BenchmarkPut 260 3\n", "--command", command);
    expect([exit, out]).toEqual([1, expect.stringMatching(/regressed: BenchmarkPut size=3073/)]);
  });

  test("does not compare versions whose settings differ", async () => {
    const command = `echo size: $(wc -c < results.txt); ${COMMAND}`;
    const { exit, err } = await gate("BenchmarkGet 50 0\n", "--command", command);
    expect([exit, err]).toEqual([2, expect.stringMatching(/size: \d+ in base, size: 18 in head/)]);
  });

  test("pools the repetitions that a varying log line precedes", async () => {
    const log = `echo merges: $(($(cat "$CALLS" | wc -l) % 7))`;
    const command = `touch "$CALLS"; for i in 1 2; do ${log}; ${COMMAND}; done`;
    const { exit, out } = await gate(BASE, "--command", command);
    expect([exit, out]).toEqual([0, expect.stringContaining('values of "merges" are pooled')]);
  });

  test("keeps the variants of a benchmark apart, also in filtered runs", async () => {
    const command = `echo engine: hash; ${COMMAND} | sed s/26/20/; echo engine: log; ${COMMAND}`;
    const head = "BenchmarkGet 100 0\nBenchmarkPut 260 3\n";
    const { exit, out, err } = await gate(head, "--command", command);
    expect([exit, out]).toEqual([
      1,
      expect.stringMatching(/regressed: BenchmarkPut engine=log time/),
    ]);
    expect(err).not.toMatch(/running all|several times/);
    expect(readCalls().at(-1)![1]).toBe("test -bench . -bench ^BenchmarkPut$");
  });

  test("runs all benchmarks if the filter fails", async () => {
    vi.stubEnv("BROKEN_FILTER", "1");
    const { exit, err } = await gate("BenchmarkGet 100 0\nBenchmarkPut 260 3\n");
    expect([exit, err.match(/running all benchmarks/g)?.length]).toEqual([1, 1]);
  });

  const WITHOUT_PUT = "BenchmarkGet 100 0\n";
  /** Runs its argument in a version that lacks BenchmarkPut. */
  const ifCut = (command: string) => `${COMMAND}; grep -q Put results.txt || { ${command}; }`;

  test.each([
    ["a pipeline", `{ ${ifCut("exit 3")}; } | cat`, "exited with code 3 in a pipeline"],
    ["an earlier pipeline", `{ ${ifCut("exit 3")}; } | cat; true`, "exited with code 3"],
    ["a later run", `{ ${COMMAND}; [ $(wc -l <$CALLS) != 4 ]; } | cat; true`, "exited with code 1"],
    ["JMH", `sh -c '${ifCut('echo "Iteration   1: <failure>"')}'`, "not report BenchmarkPut"],
    ["a script", `sh -c '${ifCut("echo panic: nil map >&2")}'`, "it printed: panic: nil map"],
  ])("does not take a crash in %s for a removed benchmark", async (_, command, message) => {
    const junit = path.join(dir, "junit.xml");
    const { exit, err } = await gate(WITHOUT_PUT, "--command", command, "--junit", junit);
    expect([exit, err]).toEqual([70, expect.stringContaining(message)]);
    expect(fs.readFileSync(junit, "utf8")).toContain('<failure message="no verdict: ');
  });

  test("passes an allowed removal in a pipeline, and skips it in JUnit", async () => {
    const junit = path.join(dir, "junit.xml");
    const harmless = 'false | cat; echo "Error: no cache $$" >&2';
    const command = `${harmless}; ${ifCut("echo Error rate: 0")} | cat`;
    const flags = ["--command", command, "--junit", junit, "--allow-removed"];
    expect((await gate(WITHOUT_PUT, ...flags)).exit).toBe(0);
    expect(fs.readFileSync(junit, "utf8")).toMatch(/"BenchmarkPut">\s*<skipped/);
  });

  test("compares allocations by value, including zero", async () => {
    const { exit, out } = await gate("BenchmarkGet 100 1\nBenchmarkPut 200 0\n", "--json");
    expect(exit).toBe(1);
    expect(JSON.parse(out).metrics).toMatchObject([
      { name: "BenchmarkGet time", verdict: "unchanged" },
      { name: "BenchmarkGet allocations", base: 0, head: 1, byValue: true, verdict: "regressed" },
      { name: "BenchmarkPut time", verdict: "unchanged" },
      { name: "BenchmarkPut allocations", base: 3, head: 0, verdict: "improved" },
    ]);
  });

  test("lists added and removed benchmarks, and applies a limit to an added one", async () => {
    const head = "BenchmarkGet 100 0\nBenchmarkScan 900 0\n";
    const { exit, out } = await gate(head);
    expect(exit).toBe(2);
    expect(out).toContain("added in head, so not compared: BenchmarkScan\n");
    expect(out).toContain("removed in head, so not compared: BenchmarkPut\n");
    const limited = await gate(head, "--metrics", "time < 500 ns");
    expect([limited.exit, limited.out]).toEqual([
      1,
      expect.stringContaining("regressed: BenchmarkScan"),
    ]);
    const renamed = await gate("BenchmarkOther 100 0\n");
    expect([renamed.exit, renamed.err]).toEqual([2, expect.stringContaining("GATE_INCOMPARABLE")]);
  });

  test("gates all of 200 benchmarks, and leads the summary with the change", async () => {
    const suite = Array.from({ length: 200 }, (_, i) => `Benchmark${i}<b>_ 100 0\n`).join("");
    fs.writeFileSync("../base/results.txt", suite);
    const summary = path.join(dir, "summary.md");
    const junit = path.join(dir, "junit.xml");
    const head = suite.replace("Benchmark150<b>_ 100", "Benchmark150<b>_ 130");
    const { exit, out } = await gate(head, "--summary", summary, "--junit", junit);
    expect([exit, out]).toEqual([1, expect.stringContaining("399 unchanged metrics")]);
    const lines = fs.readFileSync(summary, "utf8").split("\n");
    expect(lines[0]).toContain("regressed: Benchmark150&lt;b&gt;\\_ time +");
    expect(lines.slice(4, 7)).toEqual([
      expect.stringContaining("Benchmark150"),
      expect.stringContaining("| in round 1 |"),
      "",
    ]);
    expect(lines.join("") + fs.readFileSync(junit, "utf8")).not.toContain("<b>");
  });

  test("shares no state between runs or versions", async () => {
    vi.stubEnv("CARGO_TARGET_DIR", "/shared-target");
    await gate(BASE, "--base", "main");
    const calls = readCalls();
    expect(new Set(calls.map((call) => call[2])).size).toBe(calls.length);
    const [[baseDir, , , baseTarget], [, , , headTarget]] = calls as [string[], string[]];
    expect([baseTarget, headTarget]).toEqual([`${baseDir}/target`, "/shared-target"]);
    expect(baseDir).not.toContain(process.cwd());
  });

  test("never reads an old result file, and puts it back", async () => {
    const old = "BenchmarkOld 1 5 ns/op\n";
    fs.writeFileSync("out.txt", old);
    const appended = await gate(
      BASE,
      "--command",
      `${COMMAND} >> out.txt`,
      "--result-file",
      "out.txt",
    );
    expect([appended.exit, appended.out]).toEqual([0, expect.not.stringContaining("Old")]);
    const { exit, err } = await gate(BASE, "--base", ".", "--result-file", "out.txt");
    expect([exit, err]).toEqual([70, expect.stringContaining("did not write out.txt")]);
    expect(fs.readFileSync("out.txt", "utf8")).toBe(old);
    expect(git("status", "--porcelain")).toBe("?? out.txt");
    fs.renameSync("out.txt", "out.txt.before-gate");
    const afterKill = await gate(BASE, "--base", ".", "--result-file", "out.txt");
    expect([afterKill.exit, afterKill.err]).toEqual([64, expect.stringContaining("rename it")]);
  });

  test("refuses a command that reports the same without the code", async () => {
    const { exit, err } = await gate(
      BASE,
      "--command",
      `cd ${dir}/base && ${COMMAND}`,
      "--base",
      "main",
    );
    expect([exit, err]).toEqual([64, expect.stringContaining("without your code")]);
  });

  test("gives extra runs only to a metric that has a direction", async () => {
    const noise = '$(echo >> "$CALLS"; wc -l < "$CALLS") % 2 * 100';
    const value = `${noise} + $([ -d .git ] && echo 130 || echo 100)`;
    const countRuns = async (unit: string, metric: string) => {
      fs.rmSync(path.join(dir, "calls"), { force: true });
      const command = `test -f results.txt && echo "BenchmarkGet 1 $((${value})) ${unit}"`;
      const flags = ["--command", command, "--metrics", metric, "--runs", "6", "--json"];
      await gate(BASE, ...flags);
      return fs.readFileSync(path.join(dir, "calls")).length / 2;
    };
    expect(await countRuns("ns/key", "lower.ns/key")).toBeGreaterThan(6);
    expect(await countRuns("items", "custom.items")).toBe(6);
  });

  test("can be saved and run again", async () => {
    const file = path.join(dir, "gate.yaml");
    await gate(BASE, "--command", `${COMMAND} | sed 's/Get/A, b/; s/, b/,c/'`, "--save", file);
    const { exit, out } = await cliInChild("run", file);
    expect([exit, out]).toEqual([0, expect.stringContaining("BenchmarkA,c time")]);
  });

  test("exports the values of head", async () => {
    const bencher = path.join(dir, "bencher.json");
    const action = path.join(dir, "action.json");
    await gate("BenchmarkGet 500 0\n", "--bencher-json", bencher, "--action-json", action);
    expect(JSON.parse(fs.readFileSync(bencher, "utf8")).BenchmarkGet.latency.value).toBeCloseTo(
      500,
      -1,
    );
    expect(JSON.parse(fs.readFileSync(action, "utf8"))[0].value).toBeCloseTo(500, -1);
  });

  test.each([
    [`${COMMAND}; echo broken >&2; exit 3`, [], /exited with code 3: .*broken/],
    ["echo go test", [], /go test runs benchmarks only with -bench/],
    ["echo nothing here", [], /no benchmark in a known format.*nothing here/],
    ["echo waiting; trap '' TERM; sleep 600", ["--timeout", "2s"], /did not end within 2.*waiting/],
    ["printf 'BenchmarkA 10 5 ns/op\\nBenchmarkB 10 5'", [], /line 2/],
    [`${COMMAND} && echo "BenchmarkN$$ 1 5 ns/op"`, [], /only some runs of head report BenchmarkN/],
  ])("reports the command `%s` as an error", async (command, flags, message) => {
    const { exit, out, err } = await gate(BASE, "--command", command, ...flags);
    expect([exit, out, err.trim().split("\n").at(-1)]).toEqual([
      70,
      "",
      expect.stringMatching(message),
    ]);
  });

  test("ends a background process of the command", async () => {
    const { exit } = await gate(BASE, "--command", `sleep 600 & ${COMMAND}`, "--timeout", "60s");
    expect(exit).toBe(0);
  });

  test.each([
    [["--command", COMMAND, "--together"], "--together is not supported"],
    [["--command", "go", "test"], "put all of --command in quotes"],
    [["--command", " "], "--command is empty"],
    [["--command", COMMAND, "--format", "abacus"], "unknown format"],
    [["--result-file", "a"], "no effect without --command"],
  ])("refuses %j", async (flags, message) => {
    const { exit, err } = await cli("gate", "ab", ...flags);
    expect([exit, err]).toEqual([64, expect.stringContaining(message)]);
  });
});

describe("gate ab --bisect", () => {
  const countCalls = 'echo >> "$CALLS"; wc -l < "$CALLS"';
  const inHead = (command: string) => `[ ! -d .git ] || ${command}`;
  const print = "test -f results.txt && echo";
  const flickering = `${print} "BenchmarkGet 1 5 ns/op $(($(${countCalls}) % 3 / 2)) B/op"`;
  const noisy = `${print} "BenchmarkGet 1 $((100 + $(${countCalls}) * 7 % 11 * 30)) ns/op"`;

  test.each([
    ["an equal commit", BASE, [], 0],
    ["a slower one", BASE.replace("100", "150"), [], 1],
    ["one that does not build", BASE, ["--build", inHead("exit 1")], 125],
    ["one whose benchmark fails", BASE, ["--command", `${inHead("exit 1")}; ${COMMAND}`], 125],
    ["one without a benchmark of base", "BenchmarkGet 100 0\n", [], 125],
    ["one without the named benchmark", "BenchmarkGet 100 0\n", ["--metrics", "BenchmarkPut"], 125],
    ["one with an undecided count", BASE, ["--command", flickering], 125],
    ["the checkout as base", BASE, ["--base", "../repository"], 128],
    ["one that is too noisy", BASE, ["--command", noisy, "--runs", "6"], 125],
    ["a base that does not build", BASE, ["--build", "[ -d .git ]"], 128],
    ["a base that moves", BASE, ["--base", "HEAD~1"], 128],
    ["an unknown flag", BASE, ["--rusn"], 128],
  ])("exits for %s", async (_, head, flags, expected) => {
    expect((await gate(head, "--base", "main", "--bisect", ...flags)).exit).toBe(expected);
  });
});

describe("saved output", () => {
  /** Writes the output of `processes` processes, each of which repeats its benchmark. */
  function save(name: string, timeNs: number, processes: number, repeats = 1, allocations = 0) {
    const outputs = Array.from({ length: processes }, (_, process) => {
      const lines = Array.from({ length: repeats }, (_, repeat) => {
        const time = timeNs + process / 10 + repeat / 100;
        return `BenchmarkGet-8 100 ${time} ns/op ${allocations} allocs/op ${1e4 / time} hits/s\n`;
      });
      return `goos: linux\npkg: example.com/kv\n${lines.join("")}PASS\n`;
    });
    fs.writeFileSync(name, outputs.join(""));
    return name;
  }

  test("counts a process as one run, however often it repeats", async () => {
    const repeated = await cli("gate", "compare", save("a", 100, 1, 20), save("b", 150, 1, 20));
    expect([repeated.exit, repeated.out]).toEqual([
      2,
      expect.stringContaining("one process is one run"),
    ]);
    const separate = await cli("gate", "compare", save("a", 100, 10), save("b", 150, 10));
    expect([separate.exit, separate.out]).toEqual([
      1,
      expect.stringMatching(/higher.hits\/s .* regressed/),
    ]);
  });

  test("gives the same verdicts through a baseline", async () => {
    fs.writeFileSync("baseline.json", (await cli("gate", "baseline", save("a", 100, 10))).out);
    const listVerdicts = async (base: string) => {
      const { out } = await cli("gate", "compare", base, save("b", 100, 10, 1, 1), "--json");
      const { metrics } = JSON.parse(out) as { metrics: { name: string; verdict: string }[] };
      return metrics.map(({ name, verdict }) => `${name} ${verdict}`);
    };
    expect(await listVerdicts("a")).toContain(
      "example.com/kv BenchmarkGet-8 allocations regressed",
    );
    expect(await listVerdicts("baseline.json")).toEqual(await listVerdicts("a"));
  });

  test.each([
    ["BenchmarkGet", 1],
    ["BenchmarkGet time within 60 %", 0],
    ["allocs/op = 0", 0],
    ["higher.hits/s > 80", 1],
    ["BenchmarkG", 64],
  ])("selects %s", async (metrics, expected) => {
    const files = [save("a", 100, 10), save("b", 150, 10)];
    expect((await cli("gate", "compare", ...files, "--metrics", metrics)).exit).toBe(expected);
  });

  test("does not trust allocations that vary within their only process", async () => {
    const format = (count: number) => `BenchmarkA 1 5 ns/op ${count} allocs/op\n`;
    fs.writeFileSync("a", [10, 11, 10].map(format).join(""));
    fs.writeFileSync("b", [11, 11, 10].map(format).join(""));
    expect((await cli("gate", "compare", "a", "b")).exit).toBe(2);
  });

  test("gates a throughput beside a latency", async () => {
    const format = (rate: number) =>
      `{"get":{"latency":{"value":5},"throughput":{"value":${rate}}}}\n`;
    fs.writeFileSync("a", format(1000).repeat(10));
    fs.writeFileSync("b", format(100).repeat(10));
    expect((await cli("gate", "compare", "a", "b")).exit).toBe(1);
    expect((await cli("gate", "compare", "a", "b", "--bencher-json", "./b")).exit).toBe(64);
  });

  test("joins files with different benchmarks in a baseline", async () => {
    fs.writeFileSync("b", "BenchmarkPut 1 5 ns/op\n");
    const { groups } = JSON.parse((await cli("gate", "baseline", save("a", 100, 1), "b")).out);
    expect(groups).toHaveLength(2);
  });

  test("is never compared with a result of ringbench", async () => {
    const baseline = JSON.parse((await cli("gate", "baseline", save("a", 100, 10))).out);
    fs.writeFileSync("ours.json", JSON.stringify({ ...baseline, configuration: {} }));
    const { exit, err } = await cli("gate", "compare", "ours.json", "a", "--allow-different");
    expect([exit, err]).toEqual([2, expect.stringContaining("measure both with one tool")]);
  });

  test.each([
    ["time", 150, 0],
    ["allocations", 100, 1],
  ])("has a history, in which a change of %s is found", async (metric, timeNs, allocations) => {
    for (let commit = 0; commit < 16; commit++) {
      const jitter = (commit * 7) % 5;
      const file =
        commit < 10 ? save("a", 100 + jitter, 1) : save("a", timeNs + jitter, 1, 1, allocations);
      fs.utimesSync(file, commit, commit);
      await cli("gate", "history", "--db", "runs.db", "--add", file, "--commit", `c${commit}`);
    }
    const { exit, out } = await cli("gate", "history", "--db", "runs.db");
    expect([exit, out]).toEqual([
      1,
      expect.stringContaining(`BenchmarkGet-8 ${metric}: regressed`),
    ]);
  });
});

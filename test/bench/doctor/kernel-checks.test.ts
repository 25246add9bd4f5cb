// Tests the checks of kernel counters, using two samples of /proc and /sys files taken one second
// apart. A check's `found` is its observation, and its `cure` is the suggested fix.

import { expect, test } from "vitest";
import type { CheckName } from "../../../bench/doctor/check.ts";
import {
  runCounterChecks,
  runSettingChecks,
  takeSample,
} from "../../../bench/doctor/kernel-checks.ts";
import { createFakeSystemFiles, type SystemFileTexts } from "./machine.ts";

const formatProcStat = (id: number, name: string, userTicks: number, systemTicks: number) =>
  `${id} (${name}) R 1 ${id} 1 0 -1 4194304 102 0 0 0 ${userTicks} ${systemTicks} 9 9 20 0 1 0 7\n`;

const BEFORE: SystemFileTexts = {
  "/proc/stat":
    "cpu  2000 100 300 9000 50 0 20 70 0 0\ncpu0 1000 50 150 4500 25 0 10 35 0 0\n" +
    "cpu1 1000 50 150 4500 25 0 10 35 0 0\nintr 32491237 0 0\nctxt 74554176\n",
  "/proc/self/stat": formatProcStat(40, "node", 500, 20),
  "/proc/40/stat": formatProcStat(40, "node", 500, 20),
  "/proc/7/stat": formatProcStat(7, "tmux: a (b) c", 300, 30),
  "/proc/8/stat": formatProcStat(8, "idle", 300, 30),
  "/proc/self/cgroup": "0::/app.slice/job\n",
  "/sys/fs/cgroup/app.slice/cpu.max": "150000 100000\n",
  "/sys/fs/cgroup/app.slice/cpu.stat": "usage_usec 5\nnr_periods 90\nnr_throttled 4\n",
  "/sys/fs/cgroup/app.slice/job/cpu.max": "max 100000\n",
  "/proc/vmstat": "nr_free_pages 5070200\npswpin 30\npswpout 40\n",
  "/proc/meminfo": "MemTotal: 24683768 kB\nSwapTotal:  2048 kB\nSwapFree:   1024 kB\n",
  "/proc/pressure/memory":
    "some avg10=0.00 avg60=0.00 avg300=0.00 total=5000\nfull avg10=0.00 avg60=0.00 total=9\n",
};

/**
 * The state 100 ticks per core later: this process used one core fully, and other processes were
 * nearly idle.
 */
const QUIET: SystemFileTexts = {
  ...BEFORE,
  "/proc/stat": "cpu  2095 100 307 9096 51 0 20 70 0 0\ncpu0 0\ncpu1 0\n",
  "/proc/self/stat": formatProcStat(40, "node", 595, 25),
  "/proc/40/stat": formatProcStat(40, "node", 595, 25),
  "/proc/7/stat": formatProcStat(7, "tmux: a (b) c", 301, 31),
};

function runCheck(name: CheckName, after: SystemFileTexts, before: SystemFileTexts = BEFORE) {
  const samples = [before, after].map((texts) => takeSample(createFakeSystemFiles(texts)));
  return runCounterChecks(samples[0]!, samples[1]!, 1e9).find((result) => result.name === name);
}

test("a quiet machine passes every counter check", () => {
  const samples = [BEFORE, QUIET].map((texts) => takeSample(createFakeSystemFiles(texts)));
  const checks = runCounterChecks(samples[0]!, samples[1]!, 1e9);
  expect(checks.map(({ state }) => state)).toEqual(["good", "good", "good", "good", "good"]);
  expect(checks.map(({ cure }) => cure).join("")).toBe("");
});

test("lists busy processes grouped by name, and excludes this process", () => {
  const busy = {
    ...QUIET,
    "/proc/stat": "cpu  2170 100 327 9001 51 0 20 70 0 0\ncpu0 0\ncpu1 0\n",
    "/proc/7/stat": formatProcStat(7, "tmux: a (b) c", 310, 40),
    "/proc/9/stat": formatProcStat(9, "cc1", 20, 10),
    "/proc/10/stat": formatProcStat(10, "cc1", 35, 5),
  };
  expect(runCheck("other processes", busy)).toMatchObject({
    state: "poor",
    found: expect.stringMatching(
      /^other processes use 48\.\d % .*: cc1 7\d\.\d %, tmux: a \(b\) c 2\d\.\d %\)$/,
    ),
    cure: expect.stringMatching(/ps -fp 10,7$/),
  });
});

test("attributes load without a visible process to something outside the container", () => {
  const busy = {
    ...QUIET,
    "/proc/stat": "cpu  2190 100 307 9001 51 0 20 70 0 0\ncpu0 0\ncpu1 0\n",
    "/proc/7/stat": BEFORE["/proc/7/stat"]!,
  };
  expect(runCheck("other processes", busy)).toMatchObject({
    state: "poor",
    found: expect.stringMatching(/not visible from here$/),
    cure: expect.stringContaining("outside the container"),
  });
});

test("stolen time is a fraction of the CPU time that this machine requested", () => {
  const stolen = {
    ...QUIET,
    "/proc/stat": "cpu  2075 100 305 9100 50 0 20 90 0 0\ncpu0 0\ncpu1 0",
  };
  expect(runCheck("stolen time", stolen)).toMatchObject({
    state: "poor",
    found: "20.0 % of the requested CPU time went to other virtual machines",
  });
});

test("detects throttling by the CPU quota of a parent cgroup", () => {
  const file = "/sys/fs/cgroup/app.slice/cpu.stat";
  expect(runCheck("CPU quota", QUIET)?.found).toContain("1.50 cores");
  expect(runCheck("CPU quota", { ...QUIET, [file]: "nr_periods 99\nnr_throttled 7\n" })).toEqual({
    name: "CPU quota",
    state: "poor",
    found: "throttled 3 times: the limit is 1.50 cores",
    cure: expect.stringMatching(/^remove the CPU limit of the control group/),
  });
});

test("advises lifting a container's CPU quota on its host", () => {
  const before = {
    "/proc/self/cgroup": "0::/\n",
    "/sys/fs/cgroup/cpu.max": "50000 100000\n",
    "/sys/fs/cgroup/cpu.stat": "nr_periods 5\nnr_throttled 0\n",
  };
  const after = { ...before, "/sys/fs/cgroup/cpu.stat": "nr_periods 9\nnr_throttled 4\n" };
  expect(runCheck("CPU quota", after, before)).toMatchObject({
    state: "poor",
    found: expect.stringMatching(/^throttled 4 times: the limit is 0\.50* cores$/),
    cure: expect.stringContaining("--cpuset-cpus"),
  });
});

test("reads the CPU quota from the files of cgroup v1", () => {
  const before = {
    "/proc/self/cgroup": "5:devices:/x\n4:cpu,cpuacct:/box\n0::/\n",
    "/sys/fs/cgroup/cpu/box/cpu.cfs_quota_us": "50000\n",
    "/sys/fs/cgroup/cpu/box/cpu.cfs_period_us": "100000\n",
    "/sys/fs/cgroup/cpu/box/cpu.stat": "nr_periods 5\nnr_throttled 0\nthrottled_time 0\n",
    "/sys/fs/cgroup/cpu/cpu.cfs_quota_us": "-1\n",
    "/sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n",
  };
  expect(runCheck("CPU quota", before, before)).toMatchObject({ state: "good" });
  const after = { ...before, "/sys/fs/cgroup/cpu/box/cpu.stat": "nr_periods 9\nnr_throttled 1\n" };
  expect(runCheck("CPU quota", after, before)).toMatchObject({
    state: "poor",
    found: expect.stringMatching(/^throttled 1 times: the limit is 0\.50* cores$/),
  });
});

test("swap is rated poor when pages move in or out, not when it is merely in use", () => {
  expect(runCheck("swap", QUIET)?.found).toMatch(/^1\.00.MiB in use, no swapping$/);
  const moving = { ...QUIET, "/proc/vmstat": "pswpin 35\npswpout 41\n" };
  expect(runCheck("swap", moving)).toMatchObject({ state: "poor", cure: "sudo swapoff -a" });
});

test("memory pressure is rated poor above 1 % of the time", () => {
  const createPressureFiles = (total: number) => ({
    ...QUIET,
    "/proc/pressure/memory": `some avg10=9.00 avg60=0.00 avg300=0.00 total=${total}\n`,
  });
  expect(runCheck("memory pressure", createPressureFiles(5000 + 10_000))?.state).toBe("good");
  expect(runCheck("memory pressure", createPressureFiles(5000 + 10_001))?.state).toBe("poor");
});

test("every check is unknown if the kernel provides no files", () => {
  const emptySample = takeSample(createFakeSystemFiles({}));
  const checks = [
    ...runCounterChecks(emptySample, emptySample, 1e9),
    ...runSettingChecks(createFakeSystemFiles({})),
  ];
  expect(checks).toHaveLength(7);
  expect(new Set(checks.map(({ state }) => state))).toEqual(new Set(["unknown"]));
});

test("checks turbo and SMT, and gives the commands that disable them", () => {
  const cpu = "/sys/devices/system/cpu";
  const checkSettings = (texts: SystemFileTexts) =>
    runSettingChecks(createFakeSystemFiles(texts)).map(({ state, cure }) => [state, cure]);
  expect(
    checkSettings({ [`${cpu}/intel_pstate/no_turbo`]: "0\n", [`${cpu}/smt/active`]: "1\n" }),
  ).toEqual([
    ["poor", `echo 1 | sudo tee ${cpu}/intel_pstate/no_turbo`],
    ["poor", `echo off | sudo tee ${cpu}/smt/control`],
  ]);
  expect(checkSettings({ [`${cpu}/cpufreq/boost`]: "1\n" })[0]).toEqual([
    "poor",
    `echo 0 | sudo tee ${cpu}/cpufreq/boost`,
  ]);
  for (const off of [{ "intel_pstate/no_turbo": "1" }, { "cpufreq/boost": "0" }]) {
    const texts = Object.entries({ ...off, "smt/active": "0" });
    expect(
      checkSettings(Object.fromEntries(texts.map(([file, text]) => [`${cpu}/${file}`, text]))),
    ).toEqual([
      ["good", ""],
      ["good", ""],
    ]);
  }
});

test("cores on which this process may not run do not count", () => {
  const check = (allowed: string) => {
    const status = { "/proc/self/status": `Cpus_allowed_list:\t${allowed}\n` };
    const stat =
      "cpu  2200 100 300 9000 50 0 20 70 0 0\ncpu0 1100 50 150 4500 25 0 10 35 0 0\n" +
      "cpu1 1100 50 150 4500 25 0 10 35 0 0\n";
    const after = { ...QUIET, ...status, "/proc/stat": stat };
    return runCheck("other processes", after, { ...BEFORE, ...status })?.state;
  };
  expect(check("1")).toBe("good");
  expect(check("0-1")).toBe("poor");
  // With lxcfs, the counters are those of the container's own cores, under other numbers.
  expect(check("4,6")).toBe("poor");
});

// Tests the measurements of `doctor` and its overall verdict, in virtual time. A machine is "fit"
// if it is suitable for benchmarking. A check's `found` is its observation, and its `cure` is the
// suggested fix.

import { describe, expect, test } from "vitest";
import { formatDoctorReport } from "../../../bench/cli/commands/doctor/text.ts";
import {
  type CheckName,
  type DoctorCheck,
  evaluateFitness,
  isDisqualifying,
  sortWorstFirst,
} from "../../../bench/doctor/check.ts";
import { runEnvironmentChecks } from "../../../bench/doctor/environment.ts";
import { examineMachine } from "../../../bench/doctor/examine.ts";
import { createFakeMachine, type Durations, type SystemFileTexts } from "./machine.ts";

const ENVIRONMENT = {
  cpuModel: "a CPU",
  cores: 8,
  memoryBytes: 2 ** 34,
  platform: "linux x64",
  kernel: "Linux 6",
  governor: "performance",
  fileSystem: "ext4",
  node: "v26",
  v8: "14",
  ringbench: "0",
  clockCostNs: 40,
  clockStepNs: 40,
  loadAverage: 0.1,
};

interface MachineOverrides {
  readonly durations?: Durations;
  readonly texts?: SystemFileTexts;
  readonly environment?: Partial<typeof ENVIRONMENT>;
  readonly takenCores?: number;
  readonly freeBytes?: number;
  readonly signal?: AbortSignal;
}

async function examineFakeMachine(overrides: MachineOverrides = {}): Promise<DoctorCheck[]> {
  const machine = createFakeMachine(overrides.durations, overrides.texts);
  const { signal = new AbortController().signal, freeBytes = 2 ** 40 } = overrides;
  const environment = { ...ENVIRONMENT, ...overrides.environment };
  return machine.time.runUntil(
    examineMachine({
      machine,
      environment,
      dir: "/data",
      freeBytes,
      signal,
      onStep: () => {},
      measureTakenCores: () => overrides.takenCores ?? 0,
    }),
  );
}

const listPoorChecks = (checks: readonly DoctorCheck[]) =>
  checks.filter(({ state }) => state === "poor").map(({ name }) => name);

test("a steady machine is fit, even if its settings cannot be read", async () => {
  const checks = await examineFakeMachine();
  expect(listPoorChecks(checks)).toEqual([]);
  expect(evaluateFitness(checks)).toBe("fit");
  expect(new Set(checks.map(({ name }) => name)).size).toBe(checks.length);
});

const createPeriodicDurations = (n: number, outlier: number, usual: number) => (i: number) =>
  i % n === 0 ? outlier : usual;

test.each<[CheckName, string, MachineOverrides]>([
  [
    "CPU noise",
    "work that occasionally takes longer",
    { durations: { work: createPeriodicDurations(5, 1.2e7, 1e7) } },
  ],
  [
    "CPU noise",
    "work so slow that only a few samples fit",
    { durations: { work: createPeriodicDurations(2, 8e9, 4e9) } },
  ],
  [
    "timer",
    "timers of which 2 % are late",
    { durations: { lateness: createPeriodicDurations(50, 3e6, 1e5) } },
  ],
  ["disk sync", "a disk that ignores syncs", { durations: { sync: () => 2000 } }],
  [
    "disk sync",
    "a disk that stalls",
    { durations: { sync: createPeriodicDurations(50, 2e7, 1e6) } },
  ],
  ["free space", "a full disk", { freeBytes: 2 ** 30 }],
  ["governor", "a power-saving governor", { environment: { governor: "powersave" } }],
  ["file system", "data in memory", { environment: { fileSystem: "tmpfs" } }],
  ["file system", "a container's overlay file system", { environment: { fileSystem: "overlay" } }],
  [
    "file system",
    "a rootless container's overlay",
    { environment: { fileSystem: "fuse.fuse-overlayfs" } },
  ],
  ["other processes", "a busy machine", { takenCores: 5 }],
  ["clock", "a coarse clock", { environment: { clockStepNs: 1e6 } }],
])(
  "%s: %s fails only this check, and makes the machine unfit",
  async (name, _description, overrides) => {
    const checks = await examineFakeMachine(overrides);
    expect(listPoorChecks(checks)).toEqual([name]);
    expect(checks.find((check) => check.name === name)?.cure).not.toBe("");
    expect(evaluateFitness(checks)).toBe("unfit");
  },
);

test("slight noise, a rare stall and a fast disk cache are allowed", async () => {
  const checks = await examineFakeMachine({
    durations: {
      work: createPeriodicDurations(5, 1.05e7, 1e7),
      lateness: createPeriodicDurations(200, 9e6, 1e5),
      sync: createPeriodicDurations(1000, 5e6, 2e4),
    },
  });
  expect(listPoorChecks(checks)).toEqual([]);
  expect(checks.find(({ name }) => name === "disk sync")?.found).toContain("ignores syncs");
});

test("a single core and turbo are rated poor, but do not make the machine unfit", async () => {
  const texts = { "/sys/devices/system/cpu/cpufreq/boost": "1" };
  const checks = await examineFakeMachine({ environment: { cores: 1 }, texts });
  expect(listPoorChecks(checks)).toEqual(["cores", "turbo"]);
  expect(evaluateFitness(checks)).toBe("fit");
});

test("skipped measurements make the verdict inconclusive, unless a check has failed", async () => {
  const signal = AbortSignal.abort();
  const checks = await examineFakeMachine({ signal });
  expect(evaluateFitness(checks)).toBe("cannot tell");
  expect(
    evaluateFitness(await examineFakeMachine({ signal, environment: { governor: "powersave" } })),
  ).toBe("unfit");
});

test("runEnvironmentChecks rates powersave, a single core and ramfs as poor", () => {
  const environment = { ...ENVIRONMENT, governor: "powersave", cores: 1, fileSystem: "ramfs" };
  const poor = runEnvironmentChecks(environment).filter(({ state }) => state === "poor");
  expect(poor).toHaveLength(3);
});

describe("the text report", () => {
  test("lists the worst check first, with its advice below it", async () => {
    const texts = { "/sys/devices/system/cpu/cpufreq/boost": "1" };
    const checks = sortWorstFirst(await examineFakeMachine({ freeBytes: 0, texts }));
    expect(checks.map(isDisqualifying).lastIndexOf(true)).toBe(0);
    const lines = formatDoctorReport(checks).split("\n");
    expect(lines[0]).toMatch(/^POOR {2}free space +0.B free$/);
    expect(lines[1]).toMatch(/^ +-> free up space/);
    expect(lines[2]).toMatch(/^poor {2}turbo/);
    expect(lines.at(-2)).toContain("not suitable");
  });
});

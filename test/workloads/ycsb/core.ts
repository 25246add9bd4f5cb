// Creates YCSB core workloads of 1000 records for tests.

import { resolveProperties } from "../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { findPreset, toPresetOverrides } from "../../../workloads/ycsb/presets.ts";

export function createTestCoreWorkload(...overrides: string[]): CoreWorkload {
  const base = ["recordcount=1000", "operationcount=1000"];
  return new CoreWorkload(resolveProperties([], [...base, ...overrides]), { name: "test" });
}

export function createPresetWorkload(name: string, ...overrides: string[]): CoreWorkload {
  return createTestCoreWorkload(...toPresetOverrides(findPreset(name)), ...overrides);
}

// Creates YCSB core workloads of 1000 records for tests.

import { resolveProperties } from "../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { findPreset, toPresetOverrides } from "../../../workloads/ycsb/presets.ts";

export function core(...overrides: string[]): CoreWorkload {
  const base = ["recordcount=1000", "operationcount=1000"];
  return new CoreWorkload(resolveProperties([], [...base, ...overrides]), { name: "test" });
}

export function preset(name: string, ...overrides: string[]): CoreWorkload {
  return core(...toPresetOverrides(findPreset(name)), ...overrides);
}

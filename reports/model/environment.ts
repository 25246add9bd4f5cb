// The machine and the code that measured a result.

import { z } from "zod";

export const environmentSchema = z.object({
  cpuModel: z.string(),
  cores: z.int().positive(),
  memoryBytes: z.number(),
  /** The memory limit of the job or container, if it is below `memoryBytes`. */
  memoryLimitBytes: z.number().optional(),
  platform: z.string(),
  kernel: z.string(),
  governor: z.string().optional(),
  /** The kernel's transparent huge page mode: always, madvise or never. */
  hugePages: z.string().optional(),
  fileSystem: z.string().optional(),
  node: z.string(),
  v8: z.string(),
  ringbench: z.string(),
  gitCommit: z.string().optional(),
  /** When that commit was made: ISO 8601, UTC. */
  gitCommittedAt: z.string().optional(),
  gitDirty: z.boolean().optional(),
  /** The SHA-256 of each file that differs from the commit; "" for a deleted file. */
  gitChanges: z.record(z.string(), z.string()).optional(),
  /** Cost of one reading of the clock, and the smallest step observed, in nanoseconds. */
  clockCostNs: z.number(),
  clockStepNs: z.number(),
  loadAverage: z.number(),
  /** Warnings about the reliability of measurements on this machine, shown in the report. */
  warnings: z.array(z.string()),
});

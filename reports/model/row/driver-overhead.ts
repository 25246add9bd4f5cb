// The time that ringbench's adapter adds to the operations of a driver, against its native loop.

import { z } from "zod";

export const driverOverheadSchema = z.object({
  /** The mean over the operations of the row. */
  operationNs: z.number().nonnegative(),
  getNs: z.number().nonnegative(),
  putNs: z.number().nonnegative(),
  /** For a scan of 50 records, and (next field) for each record of a full scan. */
  scanNs: z.number().nonnegative(),
  recordNs: z.number().nonnegative(),
  /**
   * The durability at which it was measured, with the row's settings. Earlier releases measured it
   * at `os`, with the settings of any row, and have no such field.
   */
  durability: z.string().optional(),
});

export type DriverOverhead = z.infer<typeof driverOverheadSchema>;

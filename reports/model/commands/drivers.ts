// The output of `drivers list --json`: the state of each built-in driver.

import { z } from "zod";

const driverSchema = z.object({
  name: z.string(),
  /** The engine behind the driver, and its language. */
  engine: z.string(),
  /** The absolute path that the driver has, or will have once it is built. */
  file: z.string(),
  /** An `outdated` driver loads, but was built from other sources than those of this release. */
  state: z.enum(["built", "outdated", "unusable", "not built"]),
  /** The version of the engine. */
  version: z.string().optional(),
  /** Where the engine's code came from. */
  origin: z.string().optional(),
  /** The cause and the fix, unless the state is `built`. */
  advice: z.string().optional(),
});

export const driversSchema = z.object({ drivers: z.array(driverSchema) });

export type DriverStatus = z.infer<typeof driverSchema>;

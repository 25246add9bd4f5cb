// The output of `settings --json`: the settings that each engine declares.

import { z } from "zod";

const valueSchema = z.union([z.string(), z.number(), z.boolean()]);

/** Values of engine settings, by name. */
export const settingValuesSchema = z.record(z.string(), valueSchema);

const settingSchema = z.object({
  kind: z.enum(["boolean", "integer", "choice", "module", "text", "path"]),
  /** A description of what the setting does. */
  meaning: z.string(),
  default: valueSchema,
  /** A description of the default, if it is derived from the cache size or from other settings. */
  defaultText: z.string().optional(),
  /** The range of an integer, inclusive. */
  min: z.number().optional(),
  max: z.number().optional(),
  /** The allowed values of a setting of kind `choice`. */
  values: z.array(z.string()).readonly().optional(),
  /** Constraints in addition to the range, such as a dependency on another setting. */
  rangeNote: z.string().optional(),
});

const engineSchema = z.object({
  name: z.string(),
  description: z.string(),
  /** What ringbench does with the engine that its own defaults do not, one sentence each. */
  differences: z.array(z.string()).readonly().optional(),
  settings: z.record(z.string(), settingSchema),
  /** Named groups of settings that `choose --try` measures. `why` explains why they may help. */
  profiles: z
    .array(
      z.object({
        name: z.string(),
        why: z.string(),
        settings: settingValuesSchema,
        helps: z.enum(["reads", "gets", "writes"]).optional(),
        valueBytesMin: z.number().optional(),
        source: z.string().optional(),
      }),
    )
    .readonly(),
});

export const engineSettingsSchema = z.object({
  /** The size of the cache, on which some defaults and profiles depend. */
  cacheBytes: z.number(),
  engines: z.array(engineSchema),
});

export type DeclaredEngine = z.infer<typeof engineSchema>;
export type SettingsDocument = z.infer<typeof engineSettingsSchema>;

// The output of `sim --json`, and the lines of `sim --ledger`, a file that records past simulation
// runs. A plan is the schedule of faults and operations that is generated from a seed.

import { z } from "zod";

const violationSchema = z.object({
  checker: z.string(),
  seed: z.int(),
  /** Line numbers refer to the history that --histories writes. */
  message: z.string(),
  /** The command that replays the seed's entire run. */
  replay: z.string(),
  /**
   * History of the run, one event per line; present only if the user selected a subset of the plan.
   */
  history: z.array(z.string()).optional(),
  /** A smaller plan that still fails, and the command that runs it. */
  shrunk: z
    .object({
      /**
       * The smaller plan keeps `faults` of the original plan's `ofFaults`; likewise for operations.
       */
      faults: z.int(),
      ofFaults: z.int(),
      operations: z.int(),
      ofOperations: z.int(),
      replay: z.string(),
      /** Remaining faults, one per line. */
      schedule: z.array(z.string()),
      /** Whether the --shrink limit stopped the search, so an even smaller plan may also fail. */
      stopped: z.boolean(),
      /** Violation in the smaller run; line numbers refer to its own history. */
      message: z.string(),
      history: z.array(z.string()),
    })
    .optional(),
});

const guaranteeSchema = z.object({ checked: z.int(), violated: z.int(), rate: z.number() });

/** Counts and rates that a scenario defines, possibly nested; undefined values are omitted. */
type ScenarioMetric = number | { readonly [name: string]: ScenarioMetric } | undefined;
const scenarioMetricSchema: z.ZodType<ScenarioMetric> = z.lazy(() =>
  z.union([z.number(), z.record(z.string(), scenarioMetricSchema)]),
);

export const simSchema = z.object({
  schemaVersion: z.literal(1),
  scenario: z.string(),
  /** First seed; the others follow consecutively. */
  firstSeed: z.int(),
  /** Number of seeds that were run. */
  seeds: z.int(),
  /** Virtual minutes with faults per seed. */
  minutes: z.number(),
  /** The name of the deliberately injected bug, if any. */
  planted: z.string().optional(),
  /** Digest over all events of all seeds, 16 hexadecimal digits. */
  digest: z.string(),
  virtualHours: z.number(),
  events: z.int(),
  operations: z.int(),
  /** How often each kind of fault changed an outcome. */
  faultsByKind: z.record(z.string(), z.int()),
  /** Limits within which the guarantees hold, such as the largest number of faults in a plan. */
  envelope: z.record(z.string(), z.union([z.string(), z.number()])),
  /** For each limit in `envelope`, the highest value that any seed's plan reached. */
  used: z.record(z.string(), z.int()),
  violations: z.array(violationSchema),
  /** Seeds in which no read succeeded during the faults, so that they test no read guarantee. */
  seedsWithoutReads: z.array(z.int()),
  /** Statistics of the simulation. A scenario may add its own under other names. */
  figures: z
    .object({
      /** The number of operations that each checker checked. */
      checked: z.record(z.string(), z.int()),
      /** How often each instrumented code path (a coverage probe) was reached, by its label. */
      marks: z.record(z.string(), z.int()),
      /**
       * For each session guarantee, the number of operations that could have violated it and the
       * number that did, in seeds whose configuration does not promise it. Where it is promised, a
       * breach is listed in `violations` instead. Absent if not counted.
       */
      guarantees: z.record(z.string(), guaranteeSchema).optional(),
      /**
       * Acknowledged writes that were lost although no later write had observed them. This is not a
       * violation under last-write-wins. Absent if not counted.
       */
      lostUpdates: z.int().optional(),
      /** Events per second of `runSeconds`. */
      eventsPerSec: z.number(),
      realSeconds: z.number(),
      /** The part of `realSeconds` spent running and checking seeds, excluding shrinking. */
      runSeconds: z.number(),
    })
    .catchall(scenarioMetricSchema),
  /** Whether the command was interrupted before it had run all seeds. */
  partial: z.boolean(),
});

export type SimDocument = z.infer<typeof simSchema>;

export const ledgerRunSchema = z.object({
  scenario: z.string(),
  minutes: z.number(),
  firstSeed: z.int(),
  seeds: z.int(),
  virtualHours: z.number(),
  operations: z.int(),
  digest: z.string(),
  violations: z.array(z.object({ checker: z.string(), seed: z.int() })),
});
export type LedgerRun = z.infer<typeof ledgerRunSchema>;

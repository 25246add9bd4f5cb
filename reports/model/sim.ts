// The document of `sim --json`, and the lines of `sim --ledger`.

import { z } from "zod";

const violationSchema = z.object({
  checker: z.string(),
  seed: z.int(),
  /** Line numbers refer to the history that --histories writes. */
  message: z.string(),
  /** Command that repeats the whole run of the seed. */
  replay: z.string(),
  /** History of the run, one event per line; only when a part of a plan was requested. */
  history: z.array(z.string()).optional(),
  /** A smaller plan that still fails, and the command that runs it. */
  shrunk: z
    .object({
      faults: z.int(),
      ofFaults: z.int(),
      operations: z.int(),
      ofOperations: z.int(),
      replay: z.string(),
      /** Remaining faults, one per line. */
      schedule: z.array(z.string()),
      /** Whether --shrink ended the search, so that an even smaller plan may fail. */
      stopped: z.boolean(),
      /** Violation in the smaller run; line numbers refer to its own history. */
      message: z.string(),
      history: z.array(z.string()),
    })
    .optional(),
});

const guaranteeSchema = z.object({ checked: z.int(), violated: z.int(), rate: z.number() });

/** Counts and rates that a scenario defines, possibly nested; undefined values are omitted. */
type Figure = number | { readonly [name: string]: Figure } | undefined;
const figureSchema: z.ZodType<Figure> = z.lazy(() =>
  z.union([z.number(), z.record(z.string(), figureSchema)]),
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
  /** Name of the planted bug; absent for none. */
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
  /** Largest use of these limits by the plan of a seed, by the same names. */
  used: z.record(z.string(), z.int()),
  violations: z.array(violationSchema),
  /** Seeds in which no read succeeded during the faults, so that they test no read guarantee. */
  seedsWithoutReads: z.array(z.int()),
  /** Includes the scenario's own figures under other names. */
  figures: z
    .object({
      /** Number of judged operations by checker. */
      checked: z.record(z.string(), z.int()),
      /** How often each marked code path was taken. */
      marks: z.record(z.string(), z.int()),
      /**
       * Per session guarantee, the operations that could have violated it and those that did, in
       * seeds that do not claim it; where it is claimed, these are violations. Absent when not
       * counted.
       */
      guarantees: z.record(z.string(), guaranteeSchema).optional(),
      /**
       * Acknowledged writes that are gone although no later write had seen them. This is no
       * violation with last write wins. Absent when not counted.
       */
      lostUpdates: z.int().optional(),
      /** Events per second of `runSeconds`. */
      eventsPerSec: z.number(),
      realSeconds: z.number(),
      /** Part of `realSeconds` for seeds and their judges, without the search for smaller plans. */
      runSeconds: z.number(),
    })
    .catchall(figureSchema),
  /** Whether seeds are missing because of an interrupt. */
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

// The schema of a complete experiment file. Editors display its descriptions.

import { z } from "zod";
import {
  explainInvalidMetric,
  parseMetricRequest,
} from "../methods/gate/verdict/metric-request.ts";
import { name, oneOrMore, settings, withShorthand } from "./kinds.ts";
import { seed, sharedPart } from "./table.ts";

const gateMetric = z.string().refine((text) => parseMetricRequest(text) !== undefined, {
  error: ({ input }) => explainInvalidMetric(input as string),
});

const claim = settings({
  claim: z.string().describe("The claim to evaluate: `lsm opsPerSec > 1.5x lmdb`."),
  published: z
    .string()
    .exactOptional()
    .describe("The value that the source reported, as text: 0.30x."),
  source: z.string().exactOptional().describe("Where the claim was published."),
  holds: z
    .literal("here", 'expected "here"; omit `holds` for a claim that holds on every machine')
    .exactOptional()
    .describe(
      "`here` marks a machine-specific claim, whose verdict is " +
        "only informational on other machines.",
    ),
});

export const claims = oneOrMore(
  withShorthand(claim, "claim", "expected a claim, such as `lsm opsPerSec > 1.5x lmdb`"),
);

/** An experiment file. Top-level settings apply to every part that does not override them. */
export const fileSchema = settings({
  $schema: z.string().exactOptional(),
  title: z.string().exactOptional().describe("The title of the report."),
  gate: z
    .array(gateMetric)
    .min(1, "the list is empty; add a metric, or remove the setting")
    .exactOptional()
    .describe("Limits that the regression gate checks: `p99 < 5 ms`, `opsPerSec within 3 %`."),
  claims: claims
    .exactOptional()
    .describe("Claims to evaluate against the results of the experiment (docs/guides/claims.md)."),
  split: oneOrMore(z.string())
    .exactOptional()
    .describe("Settings whose values are never compared, so that more shards can share the work."),
  seed,
  ...sharedPart,
  parts: z
    .record(name, settings(sharedPart), "expected a mapping from part names to their settings")
    .exactOptional()
    .describe("Several experiments in one report. Each part inherits the top-level settings."),
});

const flagValue = z
  .union([z.string(), z.number(), z.boolean()], "expected a value or a list, such as [400, 1KiB]")
  .transform(String);

const createFlagsSchema = (command: string) => {
  return z
    .record(z.string(), oneOrMore(flagValue))
    .exactOptional()
    .describe(`Flags of \`ringbench ${command}\` by name, instead of an experiment.`);
};

/** The commands whose flags a file can contain instead of an experiment. */
export const SAVED_COMMANDS = {
  choose: createFlagsSchema("choose"),
  engines: createFlagsSchema("engines"),
  quorum: createFlagsSchema("quorum"),
  run: createFlagsSchema("run"),
  start: createFlagsSchema("start"),
  "ycsb load": createFlagsSchema("ycsb load"),
  "ycsb run": createFlagsSchema("ycsb run"),
  "gate ab": createFlagsSchema("gate ab"),
};

/** A file that contains the flags of exactly one of the saved commands. */
export const commandSchema = settings({
  $schema: z.string().exactOptional(),
  title: z.string().exactOptional(),
  ...SAVED_COMMANDS,
}).refine((file) => Object.keys(file).filter((name) => name in SAVED_COMMANDS).length === 1, {
  message: "the file must contain exactly one command",
});

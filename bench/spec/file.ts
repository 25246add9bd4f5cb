// The schema of a whole experiment file. Editors show its descriptions.

import { z } from "zod";
import { explainMetric, parseWanted } from "../methods/gate/run-set.ts";
import { name, oneOrMore, orName, settings } from "./kinds.ts";
import { seed, sharedPart } from "./table.ts";

const gated = z.string().refine((text) => parseWanted(text) !== undefined, {
  error: ({ input }) => explainMetric(input as string),
});

const claim = settings({
  claim: z.string().describe("What is claimed: `lsm opsPerSec > 1.5x lmdb`."),
  published: z.string().exactOptional().describe("What its source has measured, as text: 0.30x."),
  source: z.string().exactOptional().describe("Where it was published."),
  holds: z
    .literal("here", "expected here, or nothing")
    .exactOptional()
    .describe("With `here` it may fail on other machines, where its verdict decides nothing."),
});

export const claims = oneOrMore(
  orName(claim, "claim", "expected a claim, as `lsm opsPerSec > 1.5x lmdb`"),
);

/** Settings outside of its parts apply to each part that does not override them. */
export const fileSchema = settings({
  $schema: z.string().exactOptional(),
  title: z.string().exactOptional().describe("The title of the report."),
  gate: z
    .array(gated)
    .min(1, "an empty list: name a metric, or leave it out")
    .exactOptional()
    .describe("What gates judge in its results: `p99 < 5 ms`, `opsPerSec within 3 %`."),
  claims: claims
    .exactOptional()
    .describe("What the experiment shows, judged by its runs (docs/claims.md)."),
  seed,
  ...sharedPart,
  parts: z
    .record(name, settings(sharedPart), "expected parts by name, each with settings")
    .exactOptional()
    .describe("Several experiments in one report. Each inherits the settings outside of it."),
});

const flagValue = z
  .union([z.string(), z.number(), z.boolean()], "expected a value or a list, as [400, 1KiB]")
  .transform(String);

const flagsOf = (verb: string) => {
  return z
    .record(z.string(), oneOrMore(flagValue))
    .exactOptional()
    .describe(`Flags of \`ringbench ${verb}\` by name, instead of an experiment.`);
};

/** The commands that a file can have instead of an experiment. */
export const SAVED = {
  choose: flagsOf("choose"),
  engines: flagsOf("engines"),
  quorum: flagsOf("quorum"),
  run: flagsOf("run"),
  start: flagsOf("start"),
  "ycsb load": flagsOf("ycsb load"),
  "ycsb run": flagsOf("ycsb run"),
  "gate ab": flagsOf("gate ab"),
};

/** A file with one of them. */
export const commandSchema = settings({
  $schema: z.string().exactOptional(),
  title: z.string().exactOptional(),
  ...SAVED,
}).refine((file) => Object.keys(file).filter((name) => name in SAVED).length === 1, {
  message: "a file has one command",
});

// The schema for the faults in an experiment file, and the settings that each kind accepts.

import { z } from "zod";
import { choice, duration, factor, name, settings } from "./kinds.ts";

export const TIMELINE_FAULTS = [
  ...(["kill", "restart", "pause", "partition", "slow", "dc-loss"] as const),
  ...(["disk-loss", "join", "leave", "promote", "command"] as const),
] as const;

/** A program and its arguments. The parser keeps them as written, so that 010 stays 010. */
const command = z
  .array(
    z.union([z.string(), z.number(), z.boolean()]).transform(String),
    "expected a list of arguments, such as [docker, kill, r1]",
  )
  .refine(
    ([program = ""]) => program !== "",
    "the command must start with a program, such as [docker, kill, redis-2]",
  )
  .refine(
    (args) => !args.some((arg) => arg.includes("\0")),
    "arguments must not contain a NUL byte",
  );

const fault = settings({
  kind: choice("fault", TIMELINE_FAULTS),
  of: z
    .union([name, z.array(name).min(1)], "expected a name such as n2, or a list of names")
    .transform((given) => (Array.isArray(given) ? given : [given]))
    .exactOptional()
    .describe(
      "The affected nodes. dc-loss and partition also accept data centres; join requires the " +
        "next unused node name.",
    ),
  at: duration({ min: 0 }).describe(
    "When the fault starts, counted from the start of the load, including its warm-up.",
  ),
  for: duration({ min: 1 })
    .exactOptional()
    .describe("How long the fault lasts. Default: to the end of the run."),
  factor: factor()
    .exactOptional()
    .describe("For slow: the factor by which the nodes are slowed down. Default: 10."),
  run: command
    .exactOptional()
    .describe("For command: a program and its arguments, run on this machine without a shell."),
  undo: command
    .exactOptional()
    .describe(
      "The command that reverts the fault, run after `for` or at the end of the measured phase.",
    ),
})
  .refine(({ kind, factor }) => kind === "slow" || factor === undefined, {
    message: "`factor` applies only to slow faults; remove it",
    path: ["factor"],
  })
  .refine((entry) => (entry.kind !== "join" && entry.kind !== "leave") || entry.for === undefined, {
    message: "join and leave faults have no duration; remove `for`",
    path: ["for"],
  })
  .refine(({ kind, of }) => kind === "command" || of !== undefined, {
    message: "`of` is missing; specify the affected node",
  })
  .refine(
    (entry) => entry.kind !== "command" || (entry.run !== undefined && entry.of === undefined),
    {
      message:
        "a command fault requires `run`, such as [docker, kill, redis-2], and does not accept `of`",
    },
  )
  .refine((entry) => entry.kind === "command" || (entry.run ?? entry.undo) === undefined, {
    message: "`run` and `undo` apply only to command faults; remove them",
  })
  .refine(
    (entry) => entry.kind !== "command" || entry.for === undefined || entry.undo !== undefined,
    {
      message: "a command fault with a duration requires `undo`; add `undo`, or remove `for`",
      path: ["for"],
    },
  );
export const timeline = z.array(fault);

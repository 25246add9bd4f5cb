// The faults that an experiment file lists, and what goes with each kind.

import { z } from "zod";
import { choice, duration, factor, name, settings } from "./kinds.ts";

const FAULTS = [
  ...(["kill", "restart", "pause", "partition", "slow", "dc-loss"] as const),
  ...(["disk-loss", "join", "leave", "promote", "command"] as const),
] as const;

/** The file gives words as they are written there, so that 010 stays 010. */
const command = z
  .array(
    z.union([z.string(), z.number(), z.boolean()]).transform(String),
    "expected words: [docker, kill, r1]",
  )
  .refine(([program = ""]) => program !== "", "name a program, as [docker, kill, redis-2]")
  .refine((words) => !words.some((word) => word.includes("\0")), "no word can have a zero byte");

const fault = settings({
  kind: choice("fault", FAULTS),
  of: z
    .union([name, z.array(name).min(1)], "expected a name as n2, or a list of them")
    .transform((given) => (Array.isArray(given) ? given : [given]))
    .exactOptional()
    .describe(
      "Names of nodes; for dc-loss and partition also of data centres; for join the next new name.",
    ),
  at: duration({ min: 0 }).describe("Time from the start of the measured part."),
  for: duration({ min: 1 })
    .exactOptional()
    .describe("How long the fault lasts. Default: to the end of the run."),
  factor: factor()
    .exactOptional()
    .describe("With slow, nodes are so many times slower. Default: 10."),
  run: command
    .exactOptional()
    .describe("For command: a program and its arguments, which run here, without a shell."),
  undo: command
    .exactOptional()
    .describe("The command that undoes it, after `for`, or when the measured part has ended."),
})
  .refine(({ kind, factor }) => kind === "slow" || factor === undefined, {
    message: "a factor is for slow: leave it out",
    path: ["factor"],
  })
  .refine((each) => (each.kind !== "join" && each.kind !== "leave") || each.for === undefined, {
    message: "a join or a leave has no end: leave `for` out",
    path: ["for"],
  })
  .refine(({ kind, of }) => kind === "command" || of !== undefined, {
    message: "of is missing: name a node",
  })
  .refine((each) => each.kind !== "command" || (each.run !== undefined && each.of === undefined), {
    message: "a command has `run`, as run: [docker, kill, redis-2], and no `of`",
  })
  .refine((each) => each.kind === "command" || (each.run ?? each.undo) === undefined, {
    message: "run and undo are for command: leave them out",
  })
  .refine((each) => each.kind !== "command" || each.for === undefined || each.undo !== undefined, {
    message: "nobody else can end what a command did: give `undo`, or leave `for` out",
    path: ["for"],
  });
export const timeline = z.array(fault);

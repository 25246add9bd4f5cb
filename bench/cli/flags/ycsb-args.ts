// Lets `ringbench ycsb` take flags as YCSB spells them.

import { describeUnknownName, quoteInput } from "../../../workloads/nearest.ts";
import { UsageError } from "../../system/usage.ts";
import { explainYcsbFlag } from "./ycsb-names.ts";

/** YCSB's flags with several letters have one dash, but the parser expects two. */
const LONG_FLAGS: readonly string[] = ["-threads", "-target", "-db", "-load"];
const SHORT_FLAGS: readonly string[] = ["-P", "-p", "-s", "-l", "-t"];

/**
 * Converts YCSB's single-dash long flags. Throws UsageError for an argument with one dash and
 * several letters that is not a YCSB flag.
 */
export function normalizeYcsbArgs(argv: readonly string[]): string[] {
  return argv.map((arg) => {
    if (LONG_FLAGS.includes(arg)) return `-${arg}`;
    // Some users write "-pname=value" for "-p name=value".
    if (!/^-[A-Za-z]{2,}/.test(arg) || /^-[Pp]/.test(arg)) return arg;
    const known = [...LONG_FLAGS, ...SHORT_FLAGS];
    const advice = explainYcsbFlag("ycsb", arg.split("=")[0]!, known);
    if (advice !== undefined) throw new UsageError(`unknown flag ${quoteInput(arg)}; ${advice}`);
    throw new UsageError(describeUnknownName("flag", arg, known));
  });
}

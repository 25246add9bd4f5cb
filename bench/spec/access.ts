// The settings of a workload that change how its operations reach a store (workloads/access.ts).

import { z } from "zod";
import { parseQuantity } from "../../engines/quantity.ts";
import { SCAN_MODE_PARTS } from "../../workloads/access.ts";
import { KEY_SHAPES } from "../../workloads/keys.ts";
import { quoteInput } from "../../workloads/nearest.ts";
import { choice, count, oneOrMore } from "./kinds.ts";
import { setting } from "./setting.ts";

const KEYS_PER_CALL = { min: 1, max: 1_000_000 };

/** Accepts 90% or 0.9. A bare 1 could be either all or one percent. */
const share = z
  .union([z.number(), z.string()], "expected a share, such as 90%")
  .meta({ examples: ["90%"] })
  .transform((input, context) => {
    const [, digits = "", percent] = /^(.*?)\s*(%)?$/s.exec(String(input).trim())!;
    const number = parseQuantity(digits, { "": 1 });
    const isValid = number >= 0 && (percent === undefined ? number < 1 : number <= 100);
    if (isValid) return percent === undefined ? number : number / 100;
    const message = `${quoteInput(String(input))} is not a share from 0% to 100%, such as 90%`;
    context.issues.push({ code: "custom", message, input });
    return z.NEVER;
  });

/** The parts may come in any order, but each mode has one spelling in results. */
const scanMode = z
  .string("expected a scan mode, such as prefix+reverse")
  .meta({ examples: ["prefix+reverse"] })
  .transform((input, context) => {
    const given = new Set(input.toLowerCase().split(/\s*\+\s*/));
    const parts = SCAN_MODE_PARTS.filter((part) => given.has(part));
    if (parts.length === given.size) return parts.join("+");
    if (given.size === 1 && given.has("plain")) return "plain";
    const expected = `plain, or any of ${SCAN_MODE_PARTS.join(", ")}, joined by +`;
    const message = `${quoteInput(input)} is not a scan mode; expected ${expected}`;
    context.issues.push({ code: "custom", message, input });
    return z.NEVER;
  });

export const ACCESS_SETTINGS = {
  batch: setting(oneOrMore(count(KEYS_PER_CALL)).exactOptional(), {
    flag: "--batch <n>",
    text:
      "Keys that each write commits atomically. Shares and latencies count calls; rates and " +
      "`operations` count keys. Requires a single engine.",
    default: "1",
  }),
  multiGet: setting(oneOrMore(count(KEYS_PER_CALL)).exactOptional(), {
    flag: "--multi-get <n>",
    text: "Keys that each read gets in one call. They count as in a batch. Needs a single engine.",
    default: "1",
  }),
  misses: setting(oneOrMore(share).exactOptional(), {
    flag: "--misses <share>",
    text: "Share of the keys of reads that do not exist, such as 90%.",
    default: "0%",
  }),
  keyShape: setting(oneOrMore(choice("key shape", KEY_SHAPES)).exactOptional(), {
    flag: "--key-shape <shape>",
    text:
      "Keys are padded numbers, random like hashes, or rising like timestamps: padded, random, " +
      "rising. YCSB, traces and workload files have their own keys.",
    default: "padded",
  }),
  scanMode: setting(oneOrMore(scanMode).exactOptional(), {
    flag: "--scan-mode <mode>",
    text:
      "Scans stay within a prefix, go backwards, or read only keys: prefix, reverse, keys, or " +
      "several, such as prefix+reverse. Requires a single engine.",
    default: "plain",
  }),
};

/** Removes the flags from a command that runs only YCSB's workloads, as YCSB does. */
export const WITHOUT_ACCESS_SETTINGS = Object.fromEntries(
  Object.keys(ACCESS_SETTINGS).map((name) => [`workload.${name}`, false as const]),
);

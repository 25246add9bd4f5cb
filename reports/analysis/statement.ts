// The grammar that claims, gates and `--need` share:
//
//   statement = subject [ test ]
//   test      = ("<" | "<=" | ">" | ">=") bound [ "within" TOLERANCE ]
//             | " = " bound
//             | "within" TOLERANCE [ "of" bound ]
//             | ("rises" | "falls") "with" SETTING
//             | "is" ("highest" | "lowest") "over" SETTING
//
// The caller interprets the subject and the bound: a gate compares two results, whereas a claim
// compares the runs within one result. `--need` states a requirement that an engine must meet.

export interface Statement {
  /** Everything before the test. */
  readonly subject: string;
  /** `inclusive` marks `<=` and `>=`. */
  readonly limit?: { readonly sign: "<" | ">"; readonly bound: string; readonly inclusive?: true };
  /** The text after `=`. */
  readonly equals?: string;
  readonly within?: { readonly tolerance: string; readonly of?: string };
  readonly trend?: { readonly direction: "rises" | "falls"; readonly setting: string };
  readonly extreme?: { readonly which: "highest" | "lowest"; readonly setting: string };
}

const TREND = /^([^<>]+?)\s+(rises|falls)\s+with\s+(\S+)$/i;
const EXTREME = /^([^<>]+?)\s+is\s+(highest|lowest)\s+over\s+(\S+)$/i;
/** An `=` without an adjacent space is part of a selector such as `r=1`. */
const EQUAL = /^([^<>]+?)(?:\s+==?\s*|==?\s+)([^<>=]+)$/;
const COMPARED =
  /^([^<>]+?)\s*(?:([<>]=?)\s*([^<>]+?))?(?:(?:^|\s+)within\s+([^<>]+?)(?:\s+of\s+([^<>]+))?)?$/i;

/** Returns undefined if the text does not match the grammar. */
export function parseStatement(text: string): Statement | undefined {
  const given = text.trim();
  const [, trendSubject, direction, along] = TREND.exec(given) ?? [];
  if (trendSubject !== undefined) {
    const trend = { direction: direction!.toLowerCase() as "rises" | "falls", setting: along! };
    return { subject: trendSubject, trend };
  }
  const [, extremeSubject, which, over] = EXTREME.exec(given) ?? [];
  if (extremeSubject !== undefined) {
    const extreme = { which: which!.toLowerCase() as "highest" | "lowest", setting: over! };
    return { subject: extremeSubject, extreme };
  }
  const [, equalitySubject, equals] = /\swithin\s/i.test(given) ? [] : (EQUAL.exec(given) ?? []);
  if (equalitySubject !== undefined) return { subject: equalitySubject, equals: equals! };
  const [, subject, sign, bound, tolerance, of] = COMPARED.exec(given) ?? [];
  if (subject === undefined) return undefined;
  return {
    subject,
    ...(sign !== undefined && {
      limit: { sign: sign[0] as "<" | ">", bound: bound!, ...(sign[1] && { inclusive: true }) },
    }),
    ...(tolerance !== undefined && { within: { tolerance, ...(of !== undefined && { of }) } }),
  };
}

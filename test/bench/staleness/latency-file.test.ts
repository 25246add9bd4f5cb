// Tests the parser of measured-latency files: what it accepts, and the line that it reports for
// each error. A leg is one message of the WARS model: write (W), acknowledgement (A), read (R) or
// response (S). In a parsed model, `out` is the leg to the replica, and `back` is the reply.

import { describe, expect, test } from "vitest";
import { LatencyFileError, readLatencies } from "../../../bench/staleness/latency-file.ts";
import { fuzz } from "../../support/fuzz.ts";

const HEADER = "leg,quantile,latencyMs";
const createLegRows = (name: string) => [`${name},0,1`, `${name},0.5,2`, `${name},1,4`];
const VALID_LINES = [
  HEADER,
  ...createLegRows("W"),
  ...createLegRows("A"),
  ...createLegRows("R"),
  ...createLegRows("S"),
];

function catchFileError(text: string): LatencyFileError {
  try {
    readLatencies(text);
  } catch (error) {
    if (error instanceof LatencyFileError) return error;
    throw error;
  }
  throw new Error(`accepted: ${text}`);
}

/** Returns the valid file with one line replaced; lines are numbered from 1. */
const withLine = (line: number, text: string) => VALID_LINES.with(line - 1, text).join("\n");

describe("a valid file", () => {
  test("yields a latency distribution for each leg", () => {
    const model = readLatencies(VALID_LINES.join("\n"));
    expect(model.description).toBe("measured, one-way latencies");
    expect(model.remoteMs).toBe(0);
    expect(model.write.out.survival(2)).toBeCloseTo(0.5, 12);
    expect(model.read.back?.survival(3)).toBeCloseTo(0.25, 12);
  });

  test("may have comments, blank lines, spaces, CRLF line endings and a byte order mark", () => {
    const lines = ["# measured", "", "leg , quantile, latencyMs", ...VALID_LINES.slice(1), ""];
    const text = `\uFEFF${lines.join("\r\n").replaceAll(",0.5,", " , 5e-1 , ")}`;
    expect(readLatencies(text).write.out.survival(2)).toBeCloseTo(0.5, 12);
  });

  test.for<[string, string, string, string]>([
    ["semicolons", ";", ",", ""],
    ["tabs", "\t", ",", ""],
    ["commas and quotes", ",", ",", '"'],
    ["semicolons and decimal points", ";", ".", ""],
  ])("may come from any spreadsheet: %s", ([, delimiter, decimalSeparator, quote]) => {
    const rows = ["W", "A", "R", "S"].flatMap((name) => {
      return [`${name} 0 0.5`, `${name} 0.5 1.234`, `${name} 1 1.5`];
    });
    const cells = ["leg quantile latencyMs", ...rows].map((row) => {
      const written = row.replaceAll(".", decimalSeparator).split(" ");
      return written.map((cell) => quote + cell + quote).join(delimiter);
    });
    expect(readLatencies(cells.join("\r\n")).write.out.survival(1.234)).toBeCloseTo(0.5, 12);
  });

  test("may interleave its legs, and repeat a latency", () => {
    const rows = ["W,0,1", "A,0,0", "R,0,0", "S,0,0", "A,1,0", "W,1,1", "S,1,0", "R,1,0"];
    const model = readLatencies([HEADER, ...rows].join("\n"));
    expect(model.write.out.survival(0.999)).toBe(1);
    expect(model.write.out.survival(1.001)).toBe(0);
  });

  test("may have round trips, which are halved", () => {
    const model = readLatencies(
      [HEADER, ...createLegRows("WA"), ...createLegRows("RS")].join("\n"),
    );
    expect(model.description).toBe(
      "measured, with each one-way latency of writes and reads taken as half of the round trip",
    );
    expect(model.write.back).toBeUndefined();
    expect(model.write.out.survival(1)).toBeCloseTo(0.5, 12);
    const mixed = readLatencies(
      [HEADER, ...createLegRows("WA"), ...createLegRows("R"), ...createLegRows("S")].join("\n"),
    );
    expect(mixed.description).toBe(
      "measured, with each one-way latency of writes taken as half of the round trip",
    );
    expect(mixed.read.back).toBeDefined();
  });
});

const INVALID_FILES: readonly (readonly [string, string, number, RegExp])[] = [
  ["a negative latency", withLine(3, "W,0.5,-2"), 3, /latencyMs "-2" is negative/],
  ["a negative quantile", withLine(5, "A,-0.1,2"), 5, /quantile "-0.1" is negative/],
  ["a missing latency", withLine(6, "A,0.5,"), 6, /latencyMs is missing/],
  ["a missing quantile", withLine(6, "A,,2"), 6, /quantile is missing/],
  ["a missing leg", withLine(6, ",0.5,2"), 6, /the leg is missing/],
  ["a missing column", withLine(6, "A,0.5"), 6, /expected 3 columns, got 2 values/],
  ["an extra column", withLine(6, "A,0.5,2,3"), 6, /expected 3 columns, got 4 values/],
  ["NaN", withLine(9, "R,0.5,NaN"), 9, /"NaN" is not a number/],
  ["Infinity", withLine(9, "R,0.5,Infinity"), 9, /"Infinity" is not a number/],
  ["an overflow", withLine(9, "R,0.5,1e999"), 9, /"1e999" is too large/],
  ["a unit suffix", withLine(9, "R,0.5,2ms"), 9, /"2ms" is not a number/],
  ["a hexadecimal number", withLine(9, "R,0.5,0x10"), 9, /"0x10" is not a number/],
  ["a quantile in percent", withLine(9, "R,50,2"), 9, /quantile "50" is too large/],
  [
    "a decreasing latency",
    withLine(12, "S,0.5,0.5"),
    12,
    /0\.5 of leg S is less than the previous latency, 1/,
  ],
  [
    "a decreasing quantile",
    withLine(4, "W,0.4,9"),
    4,
    /0\.4 of leg W is not greater than the previous quantile, 0\.5/,
  ],
  [
    "a duplicate quantile",
    withLine(4, "W,0.5,9"),
    4,
    /0\.5 of leg W is not greater than the previous quantile, 0\.5/,
  ],
  ["an unknown leg", withLine(4, "Q,1,9"), 4, /unknown leg "Q"/],
  [
    "a leg that starts above quantile 0",
    withLine(2, "W,0.1,1"),
    2,
    /leg W begins at quantile 0\.1/,
  ],
  [
    "a leg that ends below quantile 1",
    withLine(10, "R,0.99,9"),
    10,
    /leg R ends at quantile 0\.99/,
  ],
  ["a leg without rows", VALID_LINES.slice(0, 10).join("\n"), 10, /has no rows for leg S/],
  ["two legs without rows", VALID_LINES.slice(0, 7).join("\n"), 7, /no rows for leg R and S/],
  ["a header without rows", `# nothing\n${HEADER}\n`, 2, /no rows for leg W and A/],
  ["a missing header", VALID_LINES.slice(1).join("\n"), 1, /"W,0,1" is not a valid header/],
  [
    "an ambiguous point",
    "leg;quantile;latencyMs\nW;0;1.234",
    2,
    /"1.234" could mean 1.234 or 1234/,
  ],
  [
    "an ambiguous point after a decimal comma",
    "leg;quantile;latencyMs\nW;0;0,5\nW;1;1.234",
    3,
    /write 1.2340 or 1234/,
  ],
  ["an ambiguous comma", withLine(4, 'W,1,"1,234"'), 4, /"1,234" could mean 1.234 or 1234/],
  ["a number with both separators", withLine(4, 'W,1,"1,234.5"'), 4, /"1,234.5" is not a number/],
  ["an empty file", "", 1, /the file is empty/],
  [
    "a round trip in addition to one of its legs",
    `${VALID_LINES.join("\n")}\nWA,0,1\nWA,1,2`,
    15,
    /both the round trip WA and its leg W/,
  ],
  [
    "an error after a comment and a blank line",
    `# a\n\n${withLine(3, "W,0.5,-2")}`,
    5,
    /is negative/,
  ],
];

test.each(INVALID_FILES)("rejects %s, with the line number", (_name, text, line, message) => {
  const problem = catchFileError(text);
  expect(problem.message).toMatch(message);
  expect(problem.line).toBe(line);
  expect(problem.message.startsWith(`line ${line}: `)).toBe(true);
  expect(problem.message).not.toContain("\n");
  expect(problem.code).toBe("PBS_LATENCY_FILE");
});

test("arbitrary input either yields valid distributions or is rejected", () => {
  fuzz({
    samples: [VALID_LINES, [HEADER, ...createLegRows("WA"), ...createLegRows("RS")]].map((lines) =>
      Buffer.from(lines.join("\n")),
    ),
    rejectionCodes: ["PBS_LATENCY_FILE"],
    accepts(input) {
      const { write, read } = readLatencies(Buffer.from(input).toString());
      return [write.out, read.out].every((each) => {
        const fraction = each.survival(2);
        return fraction >= 0 && fraction <= 1;
      });
    },
  });
});

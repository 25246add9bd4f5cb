// Formats verdicts as a JUnit XML test report, which CI systems can display.

import { markupText, oneLine } from "../text/plain-text.ts";

interface TestCase {
  readonly name: string;
  readonly outcome: "ok" | "failure" | "skipped";
  readonly text: string;
}

export function junitReport(suite: string, tests: readonly TestCase[]): string {
  const count = (wanted: string) => tests.filter(({ outcome }) => outcome === wanted).length;
  const cases = tests.map(({ name, outcome, text }) => {
    const told = escaped(text);
    const inside =
      outcome === "ok" ? `<system-out>${told}</system-out>` : `<${outcome} message="${told}"/>`;
    const open = `<testcase classname="${suite}" name="${escaped(name)}"`;
    return `    ${open}>\n      ${inside}\n    </testcase>`;
  });
  const counts = `tests="${tests.length}" failures="${count("failure")}"`;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    "<testsuites>",
    `  <testsuite name="${suite}" ${counts} skipped="${count("skipped")}">`,
    ...cases,
    "  </testsuite>",
    "</testsuites>",
    "",
  ].join("\n");
}

function escaped(text: string): string {
  return markupText(oneLine(text));
}

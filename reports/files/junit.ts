// Formats verdicts as a JUnit XML test report, which CI systems can display.

import { escapeMarkup, toSingleLine } from "../text/layout/plain-text.ts";

interface TestCase {
  readonly name: string;
  readonly outcome: "ok" | "failure" | "skipped";
  readonly text: string;
}

export function formatJunitReport(suite: string, tests: readonly TestCase[]): string {
  const count = (countedOutcome: string) =>
    tests.filter(({ outcome }) => outcome === countedOutcome).length;
  const cases = tests.map(({ name, outcome, text }) => {
    const message = escapeXml(text);
    const body =
      outcome === "ok"
        ? `<system-out>${message}</system-out>`
        : `<${outcome} message="${message}"/>`;
    const openTag = `<testcase classname="${suite}" name="${escapeXml(name)}"`;
    return `    ${openTag}>\n      ${body}\n    </testcase>`;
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

function escapeXml(text: string): string {
  return escapeMarkup(toSingleLine(text));
}

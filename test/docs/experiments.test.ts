// Checks that the settings table in docs/reference/experiments.md matches the code.

import fs from "node:fs";
import { fileURLToPath } from "node:url";
import { test } from "vitest";
import { SETTINGS } from "../../bench/spec/table.ts";
import { listTargets, type TargetKind } from "../../bench/targets.ts";
import { expectRecorded } from "../support/recorded.ts";

const PAGE = fileURLToPath(new URL("../../docs/reference/experiments.md", import.meta.url));
const STORE_TARGETS = listTargets(({ store }) => store !== "none");
const HEADER = "| setting | target | default | meaning |\n|---|---|---|---|\n";

function formatRow({
  path,
  text,
  default: value = "",
  targets,
}: (typeof SETTINGS)[number]): string {
  const linked = text
    .replace(/\bdocs\/(\w+\/([\w-]+)\.md)/g, "[$2](../$1)")
    .replaceAll("../reference/", "");
  return `| \`${path}\` | ${formatTargets(targets)} | ${value} | ${linked} |\n`;
}

/**
 * Lists the targets (what an experiment runs on, such as an engine or a cluster) that support a
 * setting or, if that list is shorter, the targets that do not. Targets that only compute results,
 * without a store, are never listed as exceptions.
 */
function formatTargets(targets: readonly TargetKind[] = STORE_TARGETS): string {
  const unsupported = STORE_TARGETS.filter((each) => !targets.includes(each));
  if (unsupported.length === 0) return "";
  return unsupported.length < targets.length ? `not ${unsupported.join(", ")}` : targets.join(", ");
}

test("docs/reference/experiments.md lists every setting as it is declared", () => {
  const page = fs.readFileSync(PAGE, "utf8");
  const [before, after] = page.split(HEADER);
  const rows = SETTINGS.filter(({ isGroup }) => !isGroup).map(formatRow);
  const rest = after!.replace(/^(?:\|.*\n)*/, "");
  expectRecorded(PAGE, [before, HEADER, ...rows, rest].join(""));
});

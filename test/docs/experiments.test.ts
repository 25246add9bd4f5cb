// The table of settings in docs/experiments.md is that of the program. This writes it:
// `npx vitest run test/docs/experiments.test.ts -u`.

import fs from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { SETTINGS } from "../../bench/spec/table.ts";
import { STORE_TARGETS, type TargetKind } from "../../bench/spec/targets.ts";

const PAGE = fileURLToPath(new URL("../../docs/experiments.md", import.meta.url));
const HEAD = "| setting | target | default | meaning |\n|---|---|---|---|\n";

function rowOf({ path, text, default: value = "", targets }: (typeof SETTINGS)[number]): string {
  const linked = text.replace(/\bdocs\/([\w-]+)\.md/g, "[$1]($1.md)");
  return `| \`${path}\` | ${whichOf(targets)} | ${value} | ${linked} |\n`;
}

/**
 * The shorter list: of the targets that know a setting, or of those that do not. Nobody expects
 * settings of a store where there is none.
 */
function whichOf(targets: readonly TargetKind[] = STORE_TARGETS): string {
  const others = STORE_TARGETS.filter((each) => !targets.includes(each));
  if (others.length === 0) return "";
  return others.length < targets.length ? `not ${others.join(", ")}` : targets.join(", ");
}

test("docs/experiments.md has every setting as the table has it", async () => {
  const page = fs.readFileSync(PAGE, "utf8");
  const [before, after] = page.split(HEAD);
  const rows = SETTINGS.filter(({ isGroup }) => !isGroup).map(rowOf);
  const rest = after!.replace(/^(?:\|.*\n)*/, "");
  await expect([before, HEAD, ...rows, rest].join("")).toMatchFileSnapshot(PAGE);
});

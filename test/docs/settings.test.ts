// Checks docs/reference/settings.md against the engines: each engine has exactly the settings in
// the table. The tables are generated from the declarations.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import {
  formatProfileArgs,
  formatSettingRange,
  formatSettingValue,
} from "../../bench/cli/commands/settings/text.ts";
import { getDeclaredProfiles, getDeclaredSettings } from "../../engines/declarations.ts";
import { EngineError } from "../../engines/errors.ts";
import { getSettingDefault } from "../../engines/options.ts";
import { parseEngineSetting } from "../../engines/quantity.ts";
import { engineNames, loadEngine, openEngine } from "../../engines/registry.ts";
import { cli } from "../bench/cli/run-cli.ts";
import { inTempDir } from "../engines/support/stores.ts";
import { testWithEngine } from "../skips/engine-test.ts";
import { expectRecorded } from "../support/recorded.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const PAGE = path.join(ROOT, "docs", "reference", "settings.md");
const CACHE_BYTES = 2 ** 25;
const modules = await Promise.all(engineNames().map(loadEngine));

const settingRows = modules.flatMap((module) =>
  Object.entries(getDeclaredSettings(module, CACHE_BYTES)).map(([name, spec]) => [
    `\`${module.name}\``,
    `\`${name}\``,
    spec.defaultText ?? formatSettingValue(name, getSettingDefault(spec)),
    formatSettingRange(name, spec),
    spec.meaning,
  ]),
);

/** A profile is a named group of an engine's settings, and `why` says when it helps. */
const profileRows = modules.flatMap((module) =>
  getDeclaredProfiles(module, CACHE_BYTES).map((profile) => [
    `\`${module.name}\``,
    `\`${profile.name}\``,
    `\`${formatProfileArgs(profile).join(" ")}\``,
    profile.why,
  ]),
);

/** Replaces the rows of the table whose header line starts with `header`. */
function replaceTableRows(text: string, header: string, cells: readonly string[][]): string {
  const lines = text.split("\n");
  const first = lines.findIndex((line) => line.startsWith(header)) + 2;
  expect(first, header).toBeGreaterThan(1);
  const written = cells.map(
    (row) => `|${row.map((cell) => (cell ? ` ${cell} ` : " ")).join("|")}|`,
  );
  return lines.toSpliced(first, lines.indexOf("", first) - first, ...written).join("\n");
}

const withSettings = replaceTableRows(
  fs.readFileSync(PAGE, "utf8"),
  "| engine | setting |",
  settingRows,
);
const page = replaceTableRows(withSettings, "| engine | profile |", profileRows);
const rows = [
  ...withSettings.split("\n### ")[0]!.matchAll(/^\| `(\w+)` \| `(\w+)` \| ([^|]*?) \|/gm),
];

test("the tables match the declarations", () => {
  expectRecorded(PAGE, page);
});

/** Returns the settings that an engine lists when it rejects an unknown one. */
async function listAcceptedSettings(engine: string): Promise<string[]> {
  const settings = { noSuchSetting: 1 };
  const error = await inTempDir((dir) =>
    openEngine(engine, { dir, settings }).catch((thrown: unknown) => thrown),
  );
  expect(error, engine).toBeInstanceOf(EngineError);
  const { code, message } = error as EngineError;
  expect(code, message).toBe("ENGINE_OPTION");
  if (message.includes("this engine has no settings")) return [];
  return /valid settings: (.*)$/.exec(message)![1]!.split(", ");
}

for (const engine of engineNames()) {
  testWithEngine(engine, `the docs list the settings of ${engine}`, async () => {
    const listed = rows.filter(([, owner]) => owner === engine).map(([, , name]) => name!);
    const actual = await listAcceptedSettings(engine);
    expect(listed.sort()).toEqual(actual.sort());
  });
}

/**
 * Parses a documented default such as `4 KiB`, `10,000` or `true`. Returns undefined for a default
 * that depends on other settings.
 */
function parseDefault(name: string, text: string): unknown {
  const plain = text.replaceAll("`", "").replaceAll(",", "");
  return /^[\d.]+( [KMG]iB)?$|^true$|^false$/.test(plain)
    ? parseEngineSetting(name, plain.replace(" ", ""))
    : undefined;
}

test.each(engineNames())("the docs have the defaults of %s", async (engine) => {
  const defaults = (await loadEngine(engine)).defaults?.(CACHE_BYTES) ?? {};
  const listed = rows.filter(([, owner]) => owner === engine);
  expect(Object.keys(defaults).sort()).toEqual(listed.map(([, , name]) => name!).sort());
  for (const [, , name, text] of listed) {
    const value = parseDefault(name!, text!);
    if (value !== undefined) expect({ [name!]: defaults[name!] }).toEqual({ [name!]: value });
  }
});

test("the help of `engines` says where the settings are documented", async () => {
  const { out } = await cli("engines", "--help", "--all");
  expect(out).toContain("docs/reference/settings.md");
  expect(out).toContain("`ringbench settings`");
});

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { engineNames } from "../../../../engines/registry.ts";
import { inTempDir } from "../../../engines/support/stores.ts";
import { cli } from "../run-cli.ts";

test("`settings` without a name prints all engines", async () => {
  const { exit, out } = await cli("settings");
  expect(exit).toBe(0);
  expect(out.match(/^\w+(?=: )/gm)).toEqual(engineNames());
  expect(out).toMatch(/^sqlite: .*\n {2}declares no settings$/m);
});

test("the printed defaults and profiles depend on --cache", async () => {
  const { out } = await cli("settings", "lsm", "--cache", "64MiB");
  expect(out).toContain(
    "  memtableBytes: size of each of the two memtables\n      default  16 MiB (a quarter of " +
      "cacheBytes, 64 KiB to 64 MiB)\n      range    64 KiB to 1 GiB; at most half of " +
      "cacheBytes, if above 64 KiB\n",
  );
  expect(out).toContain("default  130; more with a sizeRatio below 10\n");
  expect(out).toContain("  profile large-memtables: memtableBytes=24MiB\n      writes cause");
});

test("--json prints sizes in bytes, and a default for every kind of setting", async () => {
  const { cacheBytes, engines } = JSON.parse((await cli("settings", "lsm", "--json")).out);
  expect(cacheBytes).toBe(2 ** 25);
  expect(engines).toMatchObject([
    {
      name: "lsm",
      settings: {
        memtableBytes: { kind: "integer", default: 2 ** 23, min: 2 ** 16, max: 2 ** 30 },
        filter: { kind: "choice", values: ["bloom", "fuse"], default: "bloom" },
      },
    },
  ]);
  expect(engines[0].profiles[0]).toMatchObject({ settings: { compaction: "tiered" } });
});

test("a custom module is printed, or rejected if --cache makes a default invalid", () =>
  inTempDir(async (dir) => {
    const file = path.join(dir, "mine.mjs");
    fs.writeFileSync(
      file,
      `import { nullModule } from ${JSON.stringify(path.resolve("engines/null/null.ts"))};
       const settings = (cacheBytes) => ({
         poolBytes: { kind: "integer", default: cacheBytes, min: 0, max: 2 ** 30, meaning: "pool" },
       });
       export const engine = { ...nullModule, name: "mine", settings };`,
    );
    expect((await cli("settings", file)).out).toContain("poolBytes: pool\n      default  32 MiB");
    const { exit, err } = await cli("settings", file, "--cache", "2GiB");
    expect(exit).toBe(64);
    expect(err).toContain("setting poolBytes requires a `default` from 0 to 1073741824");
  }));

test.each([
  [["haslog"], 'unknown engine "haslog"'],
  [["./absent.ts"], "no such file"],
  [["--cache", "much"], "--cache"],
])("%s is rejected with exit code 64", async (args, message) => {
  const { exit, out, err } = await cli("settings", ...args);
  expect({ exit, out }).toEqual({ exit: 64, out: "" });
  expect(err).toContain(message);
});

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { restoreCode } from "../../../../../bench/addons/claims/rerun/restore-code.ts";
import type { EarlierResult } from "../../../../../bench/methods/experiment/earlier-result.ts";
import { cli } from "../../../cli/run-cli.ts";

// A result can embed the source of its engine modules, which `restoreCode` writes back to files for
// a rerun. The result is untrusted input, so its paths and hashes must not choose where they go.
const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-earlier-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

test("embedded code is shown first, and a forged hash cannot escape the output folder", () => {
  const files = ["./one.mjs", "./two.mjs"];
  const earlier = {
    experiment: { engine: files },
    modules: files.map((file) => ({ path: file, sha256: "../../..", code: `text of ${file}` })),
  } as unknown as EarlierResult;
  const out = path.join(dir, "some", "where");
  let shown = "";
  const options = { out, show: (code: string) => (shown += code) };

  expect(restoreCode(earlier, { ...options, isAllowed: false }).experiment.engine).toEqual(files);
  for (const file of files) expect(shown).toContain(`text of ${file}`);
  expect(fs.readdirSync(dir)).toEqual([]);

  const engine = restoreCode(earlier, { ...options, isAllowed: true }).experiment
    .engine as string[];
  const texts = engine.map((copy: string) => fs.readFileSync(copy, "utf8"));
  expect(texts).toEqual(["text of ./one.mjs", "text of ./two.mjs"]);
  for (const copy of engine)
    expect(path.relative(path.join(out, "code"), copy)).not.toMatch(/^\.\./);
});

test("restored imports stay in the output folder, despite `..` paths and symlinks", () => {
  const home = fs.mkdtempSync(path.join(dir, "restored-"));
  const out = path.join(home, "out");
  const outside = path.join(home, "outside");
  const imports = ["../up.mjs", `${"../".repeat(20)}${outside}/a.mjs`, `${outside}/b.mjs`];
  const modules = ["./mine.mjs", ...imports].map((file, i) => {
    return { path: file, sha256: "", code: file, ...(i === 0 && { imports }) };
  });
  const earlier = { experiment: { engine: "./mine.mjs" }, modules } as unknown as EarlierResult;
  const restore = () => restoreCode(earlier, { out, isAllowed: true, show() {} });
  fs.mkdirSync(outside);
  const copy = restore().experiment.engine as string;
  fs.rmSync(path.dirname(copy), { recursive: true });
  fs.symlinkSync(outside, path.dirname(copy));
  expect(restore).toThrow("is a symbolic link");
  fs.unlinkSync(path.dirname(copy));
  restore();
  expect(fs.readFileSync(path.join(copy, "../../up.mjs"), "utf8")).toBe("../up.mjs");
  expect(fs.readdirSync(outside)).toEqual([]);
  expect(fs.readdirSync(home)).toEqual(["out", "outside"]);
  const written = fs.readdirSync(path.join(out, "code"), { recursive: true }).map(String);
  expect(written.filter((name) => name.endsWith(".mjs"))).toHaveLength(4);
});

test.each(["", '"schemaVersion": 1, '])(
  "an experiment file named result.json cannot run code: %s",
  async (extraField) => {
    const folder = fs.mkdtempSync(path.join(dir, "named-"));
    const [module, markerFile, file] = ["m.mjs", "mark", "result.json"].map((name) =>
      path.join(folder, name),
    );
    fs.writeFileSync(
      module!,
      `process.getBuiltinModule("fs").writeFileSync(${JSON.stringify(markerFile)}, "")`,
    );
    fs.writeFileSync(file!, `{"title": "A", ${extraField}"engine": ${JSON.stringify(module)}}`);
    for (const given of [file!, folder]) {
      const { exit, err } = await cli("run", given, "--out", path.join(folder, "out"));
      expect(exit, err).not.toBe(0);
      expect(err).toContain("result.json");
    }
    expect(fs.existsSync(markerFile!)).toBe(false);
  },
);

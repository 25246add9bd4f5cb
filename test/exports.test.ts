// Every export in package.json must also load with `require`, because `npm init` creates a CommonJS
// project by default.

import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import manifest from "../package.json" with { type: "json" };

test("every export can be required", () => {
  const sources = Object.values(manifest.exports)
    .map((target) => (typeof target === "string" ? target : target.default))
    .map((target) => target.replace("./dist/", "./").replace(/\.js$/, ".ts"));
  expect(sources.length).toBeGreaterThan(5);
  const program = `for (const file of ${JSON.stringify(sources)}) {
    try { require(file); } catch ({ code, message }) { console.log(file, code, message); }
  }`;
  const { stdout, stderr } = spawnSync(process.execPath, ["--input-type=commonjs", "-e", program], {
    cwd: fileURLToPath(new URL("..", import.meta.url)),
    encoding: "utf8",
  });
  expect(stdout + stderr).toBe("");
});

import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { imitateNodeVersion } from "../../support/node-version.ts";
import { inTempDir } from "../support/stores.ts";

test.each(["engines/public", "engines/conformance/suite", "engines/level/level"])(
  "importing %s on an older Node reports the required version",
  (entry) => {
    const print = "({ code, message }) => console.log(code, message)";
    const program = `await import("./${entry}.ts").catch(${print})`;
    const nodeArgs = [imitateNodeVersion("26.9.0"), "--input-type=module", "-e", program];
    const { stdout } = spawnSync(process.execPath, nodeArgs, { encoding: "utf8" });
    expect(stdout).toMatch(
      /^ENGINE_UNAVAILABLE ringbench requires Node 26.10 or later, found 26.9/,
    );
  },
);

test.each(["hashlog", "lsm", "memory", "sqlite"])(
  "only the sqlite engine loads node:sqlite: %s",
  (name) =>
    inTempDir(async (dir) => {
      const program = `import { openEngine } from "./engines/public.ts";
      await (await openEngine("${name}", { dir: ${JSON.stringify(dir)} })).close();
      console.log(process.moduleLoadList.includes("NativeModule sqlite"));`;
      const args = ["--input-type=module", "-e", program];
      const { stdout } = spawnSync(process.execPath, args, { encoding: "utf8" });
      expect(stdout.trim()).toBe(String(name === "sqlite"));
    }),
);

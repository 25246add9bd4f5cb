import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { inTempDir } from "../support/stores.ts";

test.each(["engines/public", "engines/conformance/suite", "engines/level/level"])(
  "importing %s on a Node without SQLite reports the required version",
  (entry) => {
    const hideSqlite = `import module from "node:module";
      const { isBuiltin } = module;
      module.isBuiltin = (name) => name !== "node:sqlite" && isBuiltin(name);
      module.syncBuiltinESMExports();`;
    const preload = `data:text/javascript,${encodeURIComponent(hideSqlite)}`;
    const print = "({ code, message }) => console.log(code, message)";
    const program = `await import("./${entry}.ts").catch(${print})`;
    const nodeArgs = ["--import", preload, "--input-type=module", "-e", program];
    const { stdout } = spawnSync(process.execPath, nodeArgs, { encoding: "utf8" });
    const [problem, advice] = stdout.trim().split("; ");
    expect(problem).toBe(
      `ENGINE_UNAVAILABLE ringbench requires Node 26 or newer, found ${process.versions.node}`,
    );
    expect(advice).toBe(
      "install a newer version and put it on the PATH, or use `npx " +
        "node` if your project includes one",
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

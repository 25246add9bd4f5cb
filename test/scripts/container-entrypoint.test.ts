// Tests the image's entrypoint outside a container. Only root can change a file's owner, so `stat`
// and `chown` are stubbed: `stat` reports the folder's owner, and `chown` logs its arguments.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";

const SCRIPT = path.resolve("scripts/container-entrypoint.sh");
const OWNER = "54321:54322";

function prepareFolder(owner: string, chownExitCode = 0) {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-entrypoint-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true, force: true }));
  const cwd = path.join(dir, "data");
  const log = path.join(dir, "log");
  fs.mkdirSync(cwd);
  fs.writeFileSync(log, "");
  const programs = {
    stat: `echo ${owner}`,
    chown: `printf '%s\\n' "$@" >> "${log}"; exit ${chownExitCode}`,
  };
  for (const [name, text] of Object.entries(programs)) {
    fs.writeFileSync(path.join(dir, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }
  const env = { ...process.env, PATH: `${dir}${path.delimiter}${process.env.PATH}` };
  const readChown = () => fs.readFileSync(log, "utf8").split("\n").filter(Boolean);
  return { options: { cwd, env, encoding: "utf8" } as const, readChown };
}

// The script requires GNU find, which the image has.
describe.skipIf(process.platform !== "linux")("the entrypoint (needs Linux)", () => {
  test("new files get the folder's owner, and stdin and the exit code are passed on", () => {
    const { options, readChown } = prepareFolder(OWNER);
    const older = path.join(options.cwd, "older");
    fs.writeFileSync(older, "");
    fs.utimesSync(older, 1e9, 1e9);
    const command = ["sh", "-c", 'mkdir results; cat > "results/a b"; exit 3'];
    expect(spawnSync(SCRIPT, command, { ...options, input: "text" }).status).toBe(3);
    expect(fs.readFileSync(path.join(options.cwd, "results/a b"), "utf8")).toBe("text");
    expect(readChown()).toEqual(["-h", OWNER, "./results", "./results/a b"]);
  });

  test("existing files and hard links keep their owner, even if modified or renamed", () => {
    const { options, readChown } = prepareFolder(OWNER);
    fs.mkdirSync(path.join(options.cwd, "folder"));
    for (const name of ["future", "appended", "renamed", "../outside"]) {
      fs.writeFileSync(path.join(options.cwd, name), "");
    }
    fs.utimesSync(path.join(options.cwd, "future"), 4e9, 4e9);
    const script =
      "echo >> appended; mv renamed other; ln ../outside link; touch -t 200101010000 folder/new";
    expect(spawnSync(SCRIPT, ["sh", "-c", script], options).status).toBe(0);
    expect(readChown()).toEqual(["-h", OWNER, "./folder/new"]);
  });

  test("a run without new files changes nothing, and prints nothing", () => {
    const { options, readChown } = prepareFolder(OWNER);
    expect(spawnSync(SCRIPT, ["true"], options)).toMatchObject({ status: 0, stderr: "" });
    expect(readChown()).toEqual([]);
  });

  test.each(["0:0", `${process.getuid!()}:7`])("a folder owned by %s is not changed", (owner) => {
    const { options, readChown } = prepareFolder(owner);
    expect(spawnSync(SCRIPT, ["touch", "new"], options).status).toBe(0);
    expect([fs.readdirSync(options.cwd), readChown()]).toEqual([["new"], []]);
  });

  test("a failure of chown is reported, and does not change the exit code", () => {
    const { options } = prepareFolder(OWNER, 1);
    const stderr = expect.stringContaining(`cannot change the owner of some new files to ${OWNER}`);
    expect(spawnSync(SCRIPT, ["touch", "new"], options)).toMatchObject({ status: 0, stderr });
  });

  test.each(["SIGINT", "SIGTERM", "SIGHUP"] as const)(
    "%s is forwarded to the command, and its partial output gets the folder's owner",
    async (signal) => {
      const { options, readChown } = prepareFolder(OWNER);
      const program = `
        process.on("${signal}", () => { fs.writeFileSync("partial", ""); process.exit(5); });
        process.stdin.resume();
        console.log("ready");`;
      const child = spawn(SCRIPT, [process.execPath, "-e", program], options);
      await once(child.stdout, "data");
      child.kill(signal);
      expect(await once(child, "exit")).toEqual([5, null]);
      expect(readChown()).toContain("./partial");
    },
  );
});

test("the script has valid syntax", () => {
  expect(spawnSync("bash", ["-n", SCRIPT]).status).toBe(0);
});

import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, test } from "vitest";

const WATCHMAN = new URL("../../../../bench/run/worker/watchman.ts", import.meta.url).href;

/** A runner that stops a child of its own, and tells its id. */
const RUNNER = `
import { spawn } from "node:child_process";
import { Watchman } from "${WATCHMAN}";
const child = spawn("/bin/sleep", ["600"], { stdio: "ignore", detached: true });
new Watchman().watch(child.pid);
child.kill("SIGSTOP");
setTimeout(() => console.log(child.pid), 50);
setTimeout(() => {}, 600_000);
`;

test("a stopped process ends when its runner is killed", async () => {
  const words = ["--input-type=module", "-e", RUNNER];
  const runner = spawn(process.execPath, words, { stdio: ["ignore", "pipe", "inherit"] });
  const [line] = await once(runner.stdout, "data");
  const id = Number(String(line));
  expect(isThere(id)).toBe(true);
  runner.kill("SIGKILL");
  await expect.poll(() => isThere(id)).toBe(false);
});

function isThere(id: number): boolean {
  try {
    process.kill(id, 0);
    return true;
  } catch {
    return false;
  }
}

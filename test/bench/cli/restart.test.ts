import childProcess, { spawn } from "node:child_process";
import { EventEmitter } from "node:events";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { enableMemoryLimits } from "../../../bench/cli/memory-limits.ts";
import { fakeCgroups } from "../system/process/fake-cgroups.ts";
import { newDir } from "./new-dir.ts";
import { fakeCli } from "./run-cli.ts";

const realSpawnSync = childProcess.spawnSync;

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  vi.unstubAllEnvs();
});

const SELF = process.pid;
// These are above the largest pid that Linux allows.
const SHELL = 5e6;
const TEE = 5e6 + 1;
const REAPER = 5e6 + 2;
const STRANGER = 5e6 + 3;
const ENDED = 5e6 + 4;
const PARENTS = { 1: 0, [SHELL]: 1, [SELF]: SHELL, [TEE]: SHELL, [REAPER]: SELF, [STRANGER]: 0 };
const PANE = "/user.slice/user@1000.service/tmux-spawn-1.scope";

interface Machine {
  readonly group: string;
  readonly members: readonly number[];
  readonly hasSystemd?: boolean;
  readonly files?: Record<string, string>;
  readonly readOnly?: readonly string[];
}

function fakeMachine({ group, members, hasSystemd = false, files, readOnly }: Machine): string[] {
  vi.spyOn(childProcess, "spawnSync").mockReturnValue({ status: hasSystemd ? 0 : 1 } as never);
  vi.spyOn(childProcess, "spawn").mockImplementation(() => {
    const child = Object.assign(new EventEmitter(), { unref() {} });
    queueMicrotask(() => child.emit("exit", 0));
    return child as never;
  });
  // Test files share a process, so the code under test may have imported these functions already.
  syncBuiltinESMExports();
  const dir = `/sys/fs/cgroup${group}`.replace(/\/(?:ringbench-runner)?$/, "");
  const statuses = Object.entries(PARENTS).map(([pid, parent]) => {
    return [`/proc/${pid}/status`, `PPid:\t${parent}\n`];
  });
  const all = {
    ...Object.fromEntries(statuses),
    "/proc/self/cgroup": `0::${group}\n`,
    [`${dir}/cgroup.controllers`]: "memory pids\n",
    [`${dir}/cgroup.procs`]: members.join("\n"),
    [`${dir}/memory.max`]: "max\n",
    ...files,
  };
  return fakeCgroups(all, readOnly);
}

const listMoved = (writes: string[]) => writes.slice(0, -1).map((w) => Number(w.split(" ")[1]));

test.each<[string, Machine]>([
  ["a pane of tmux", { group: PANE, members: [SHELL, SELF] }],
  [
    "a pane whose shell an earlier release moved",
    {
      group: `${PANE}/ringbench-runner`,
      members: [],
      files: { [`/sys/fs/cgroup${PANE}/cgroup.subtree_control`]: "memory" },
    },
  ],
])("in %s, the command restarts under systemd and moves nothing", async (_, machine) => {
  const writes = fakeMachine({ ...machine, hasSystemd: true });
  expect(await enableMemoryLimits()).toBe(0);
  expect(vi.mocked(spawn).mock.calls).toMatchObject([
    ["systemd-run", expect.arrayContaining(["--scope", "Delegate=yes"]), {}],
  ]);
  expect(writes).toEqual([]);
});

test.each<[string, boolean, Machine]>([
  ["without any rights", true, { group: PANE, members: [SHELL, SELF] }],
  ["with systemd", false, { group: PANE, members: [SHELL, SELF], hasSystemd: true }],
  ["in a container", false, { group: "/", members: [1, SHELL, SELF] }],
])("%s, a dry run warns: %s, and restarts and moves nothing", async (_, isRefused, machine) => {
  const writes = fakeMachine(machine);
  const line = "engines --engines null --workload A --records 20 --durability memory --memory 1GB";
  const { exit, err } = await fakeCli(...line.split(" "), "--dir", newDir(), "--dry-run", "--json");
  expect(exit, err).toBe(0);
  const warning = "a real run would be refused: a memory limit requires a delegated control group";
  expect(err.includes(warning)).toBe(isRefused);
  expect(vi.mocked(spawn).mock.calls.map(([program]) => program)).not.toContain("systemd-run");
  expect(writes).toEqual([]);
});

test("the new scope keeps the memory limit of the job", async () => {
  const files = { "/sys/fs/cgroup/user.slice/memory.max": `${2 ** 29}\n` };
  fakeMachine({ group: PANE, members: [SELF], hasSystemd: true, files });
  await enableMemoryLimits();
  expect(vi.mocked(spawn).mock.calls[0]![1]).toContain(`MemoryMax=${2 ** 29}`);
});

/**
 * Follows systemd-run(1) and systemd's NEWS: `--expand-environment` exists from version 254 on, its
 * default for a scope is yes from 258 on, and the default description is the command. It prints the
 * description and the arguments that the command would get.
 */
const SYSTEMD_RUN = `version=$1; shift
expands=no; [ "$version" -lt 258 ] || expands=yes
while [ "$1" != -- ]; do
  case $1 in
    --expand-environment=*) [ "$version" -ge 254 ] || exit 1; expands=\${1#*=} ;;
    --description=*) description=\${1#*=} ;;
    -p) shift ;;
    --user | --scope | --quiet) ;;
    *) exit 1 ;;
  esac
  shift
done
shift
printf '%s\\n' "\${description:-$*}"
for word; do
  [ $expands = no ] || word=$(printf %s "$word" | sed 's/[$]{[A-Z]*}//g; s/[$][$]/$/g')
  printf '%s\\n' "$word"
done`;

test.each(["252", "254", "258"])(
  "systemd %s neither alters nor logs arguments",
  async (version) => {
    const script = path.join(newDir(), "systemd-run");
    fs.writeFileSync(script, SYSTEMD_RUN);
    const run = (args: readonly string[] = []) =>
      realSpawnSync("sh", [script, version, ...args], { encoding: "utf8" });
    fakeMachine({ group: PANE, members: [SELF] });
    vi.mocked(childProcess.spawnSync).mockImplementation((_, args) => run(args as string[]));
    const secret = `redis://:pa$$w\${ORD}@db`;
    process.argv.push(secret);
    await enableMemoryLimits().finally(() => process.argv.pop());
    const [description, ...received] = run(vi.mocked(spawn).mock.calls[0]![1])
      .stdout.trim()
      .split("\n");
    expect([description, received.at(-1)]).toEqual(["ringbench", secret]);
  },
);

const SERVICE = { group: "/ci.service", readOnly: ["/sys/fs/cgroup/ci.service/memory.max"] };

test.each<[string, Machine]>([
  ["a writable pane", { group: PANE, members: [SHELL, SELF] }],
  ["a writable pane without a shell", { group: PANE, members: [SELF] }],
  ["a delegated group with a shell", { ...SERVICE, members: [SHELL, SELF] }],
  ["the group of systemd itself", { group: "/init.scope", members: [1, SHELL, SELF] }],
  ["a root with unrelated processes", { group: "/", members: [1, SHELL, SELF, STRANGER] }],
  ["a sandbox that hides members", { group: PANE, members: [0, 1, SHELL, SELF] }],
])("without systemd-run, %s is refused and left alone", async (_, machine) => {
  const writes = fakeMachine(machine);
  await expect(enableMemoryLimits()).rejects.toThrow("delegated");
  expect(writes).toEqual([]);
});

test.each<[string, Machine]>([
  ["a container with the reaper", { group: "/", members: [1, SHELL, SELF, REAPER] }],
  ["a container with a pipe", { group: "/", members: [1, SHELL, SELF, TEE] }],
  ["a container in which a process has just ended", { group: "/", members: [1, SELF, ENDED] }],
  ["a pod that sees the host's groups", { group: "/kubepods/a", members: [1, SHELL, SELF] }],
  ["a service with Delegate=yes", { ...SERVICE, members: [SELF, REAPER] }],
])("%s gets memory limits", async (_, machine) => {
  const writes = fakeMachine(machine);
  expect(await enableMemoryLimits()).toBeUndefined();
  expect(listMoved(writes)).toEqual(machine.members);
  expect(writes.at(-1)).toMatch(/subtree_control \+memory$/);
});

test("a restarted command moves itself and its reaper, and does not restart again", async () => {
  vi.stubEnv("RINGBENCH_DELEGATED", "1");
  const writes = fakeMachine({ group: "/run-1.scope", members: [SELF, REAPER], hasSystemd: true });
  expect(await enableMemoryLimits()).toBeUndefined();
  expect(listMoved(writes)).toEqual([SELF, REAPER]);
});

test("a shell is not moved even if it has inherited the variable of a restart", async () => {
  vi.stubEnv("RINGBENCH_DELEGATED", "1");
  const writes = fakeMachine({ group: PANE, members: [SHELL, SELF] });
  await expect(enableMemoryLimits()).rejects.toThrow("delegated");
  expect(writes).toEqual([]);
});

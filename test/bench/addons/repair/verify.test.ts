// Tests that `ringbench verify` finds damage in every kind of file, and leaves the folder
// unchanged.

import { spawn } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { engineNames, loadEngine, openEngine } from "../../../../engines/registry.ts";
import { fingerprintFolder } from "../../../support/fingerprint.ts";
import { cli } from "../../cli/run-cli.ts";

const MAIN = path.resolve("bench/cli/main.ts");
const REGISTRY = path.resolve("engines/registry.ts");

/** The engines that support `verify`. */
const CHECKABLE: string[] = [];
for (const name of engineNames()) {
  const { supports } = await loadEngine(name);
  if (supports.verify) CHECKABLE.push(name);
}

let root = "";
beforeAll(() => {
  root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-verify-"));
});
afterAll(() => {
  fs.rmSync(root, { recursive: true, force: true });
});

const encodeKey = (i: number) => new TextEncoder().encode(`key ${i}`);

/** Creates and closes a store that has had puts, overwrites, deletes and a compaction. */
async function makeStore(name: string, dir: string): Promise<void> {
  for (let round = 0; round < 3; round++) {
    const engine = await openEngine(name, { dir, background: "inline" });
    for (let i = 0; i < 300; i++)
      await engine.put(encodeKey(i), new Uint8Array(400).fill(i + round));
    for (let i = 0; i < 300; i += 5) await engine.delete(encodeKey(i));
    if (round === 1) await engine.compact();
    await engine.close();
  }
}

interface VerifyDocument {
  readonly engine: string;
  readonly clean: boolean;
  readonly recordsChecked: number;
  readonly bytesChecked: number;
  readonly liveRecords?: number;
  /** The damage that was found. `cure` is the suggested fix. */
  readonly problems: {
    file: string;
    offset: number;
    message: string;
    cure: string;
  }[];
  readonly notes: { file: string; message: string }[];
}

/** Runs `verify`, and asserts that the folder is unchanged. */
async function verify(dir: string) {
  const before = fingerprintFolder(dir);
  const { exit, out, err } = await cli("verify", dir, "--json");
  expect(fingerprintFolder(dir)).toEqual(before);
  return { exit, err, document: out === "" ? undefined : (JSON.parse(out) as VerifyDocument) };
}

function copyFolder(dir: string, name: string): string {
  const copy = path.join(root, `${path.basename(dir)}-${name}`);
  fs.rmSync(copy, { recursive: true, force: true });
  fs.cpSync(dir, copy, { recursive: true });
  return copy;
}

describe.each(CHECKABLE)("verify on a %s folder", (name) => {
  let dir = "";
  beforeAll(async () => {
    dir = path.join(root, name);
    await makeStore(name, dir);
  });

  test("reads all of an intact folder, and reports it as clean", async () => {
    const { exit, document } = await verify(dir);
    expect(document).toMatchObject({ engine: name, clean: true, problems: [], liveRecords: 240 });
    expect(document!.notes).toEqual([]);
    expect(exit).toBe(0);
    expect(document!.recordsChecked).toBeGreaterThanOrEqual(240);
    expect(document!.bytesChecked).toBeGreaterThan(240 * 400);
  });

  test("detects a flipped bit in each kind of file, and names the file", async () => {
    const files = fs.readdirSync(dir).filter((file) => file !== "LOCK");
    const kinds = new Map(files.map((file) => [path.extname(file) || file, file]));
    expect([...kinds.keys()]).toEqual(expect.arrayContaining(["ENGINE", "MANIFEST"]));
    for (const file of kinds.values()) {
      const copy = copyFolder(dir, "flipped");
      const target = path.join(copy, file);
      const bytes = fs.readFileSync(target);
      // In the ENGINE file, corrupt the first word. A changed engine name or format number would
      // look like a valid folder of another engine.
      const offset = file === "ENGINE" ? 3 : Math.floor(bytes.length * 0.6);
      bytes[offset]! ^= 4;
      fs.writeFileSync(target, bytes);
      const { exit, err, document } = await verify(copy);
      expect(exit, `${name}, ${file}, bit 2 of byte ${offset}: ${err}`).toBe(1);
      const found = document!.problems.filter((problem) => problem.file === target);
      expect(found.length, `${file}: ${JSON.stringify(document)}`).toBeGreaterThan(0);
      const isSideFile = file.endsWith(".hint");
      expect(found[0]!.cure).toContain(isSideFile ? "remove this file" : "`ringbench repair DIR");
      expect(document!.clean).toBe(false);
    }
  });

  test("still reports other damage if the manifest is damaged or missing", async () => {
    const copy = copyFolder(dir, "bad-manifest");
    const manifest = path.join(copy, "MANIFEST");
    const names = fs.readdirSync(copy).filter((file) => /^\d+\.(log|sst|snap)$/.test(file));
    const sizeOf = (file: string): number => fs.statSync(file).size;
    const files = names.map((file) => path.join(copy, file));
    const largest = files.reduce((left, right) => (sizeOf(left) < sizeOf(right) ? right : left));
    const bytes = fs.readFileSync(largest);
    bytes[1000]! ^= 4;
    fs.writeFileSync(largest, bytes);
    for (const damage of [() => fs.truncateSync(manifest, 30), () => fs.rmSync(manifest)]) {
      damage();
      const { exit, document } = await verify(copy);
      expect(exit).toBe(1);
      const found = document!.problems.map(({ file }) => file);
      expect(found.filter((file) => !file.endsWith(".hint"))).toEqual([manifest, largest]);
    }
  });

  test("reports a missing ENGINE file as damage, and suggests repair", async () => {
    const copy = copyFolder(dir, "unmarked");
    const file = path.join(copy, "ENGINE");
    fs.rmSync(file);
    const { exit, document } = await verify(copy);
    expect(exit).toBe(1);
    expect(document!.problems).toMatchObject([{ file, cure: expect.stringContaining("repair") }]);
  });

  test("reports a torn tail and an orphaned file after a crash as notes, not damage", async () => {
    const crashed = path.join(root, `${name}-crashed`);
    const engine = await openEngine(name, { dir: crashed, background: "inline" });
    await engine.put(encodeKey(1), new Uint8Array(50).fill(1));
    const log = fs.readdirSync(crashed).find((file) => file.endsWith(".log"))!;
    const copy = copyFolder(crashed, "copy");
    await engine.close();
    const { document: killed } = await verify(copy);
    expect(killed!.notes, "preallocated log space must not cause a note").toEqual([]);
    const content = fs.readFileSync(path.join(copy, log));
    const end = 4 * Math.ceil((content.findLastIndex((byte) => byte !== 0) + 1) / 4);
    fs.truncateSync(path.join(copy, log), end);
    fs.appendFileSync(path.join(copy, log), "half a record");
    fs.writeFileSync(path.join(copy, "MANIFEST.tmp"), "half a manifest");
    const { exit, document } = await verify(copy);
    expect(document).toMatchObject({ clean: true, problems: [], liveRecords: 1 });
    expect(exit).toBe(0);
    const notes = document!.notes.map(({ file, message }) => `${path.basename(file)}: ${message}`);
    expect(notes).toHaveLength(2);
    expect(notes.sort()[0]).toMatch(
      /^\d+\.log: the last 13 bytes, from offset \d+, are an incomplete record/,
    );
    expect(notes[1]).toMatch(
      /^MANIFEST\.tmp: the file is not referenced: the next open will remove it/,
    );
  });

  test("rejects a newer format, and names it", async () => {
    const copy = copyFolder(dir, "newer");
    fs.writeFileSync(path.join(copy, "ENGINE"), `ringbench-engine ${name} 99\n`);
    const { exit, err, document } = await verify(copy);
    expect(exit).toBe(70);
    expect(document).toBeUndefined();
    expect(err).toContain(`holds data of engine ${name} (format 99)`);
  });

  test("does not create a missing lock file", async () => {
    const copy = copyFolder(dir, "unlocked");
    fs.rmSync(path.join(copy, "LOCK"));
    expect((await verify(copy)).exit).toBe(0);
    expect(fs.existsSync(path.join(copy, "LOCK"))).toBe(false);
  });

  test("fails while the store is open, and releases its own lock afterwards", async () => {
    const engine = await openEngine(name, { dir, background: "inline" });
    const locked = await cli("verify", dir);
    await engine.close();
    expect(locked).toMatchObject({ exit: 70, out: "" });
    expect(locked.err).toContain("ENGINE_LOCKED");
    expect((await verify(dir)).exit).toBe(0);
    await (await openEngine(name, { dir, background: "inline" })).close();
  });
});

test("verify names every damaged file, even though the store cannot be opened", async () => {
  const dir = path.join(root, "several");
  const settings = { segmentSizeBytes: 64 * 1024 };
  const engine = await openEngine("hashlog", { dir, settings, background: "inline" });
  for (let i = 0; i < 600; i++) await engine.put(encodeKey(i), new Uint8Array(400).fill(i));
  await engine.close();
  for (const name of fs.readdirSync(dir)) {
    if (name.endsWith(".hint")) fs.rmSync(path.join(dir, name));
  }
  const logs = fs.readdirSync(dir).filter((name) => name.endsWith(".log"));
  const damaged = [logs[0]!, logs[2]!].map((name) => path.join(dir, name));
  for (const file of damaged) {
    const bytes = fs.readFileSync(file);
    bytes[1000]! ^= 1;
    fs.writeFileSync(file, bytes);
  }
  const { exit, document } = await verify(dir);
  expect(exit).toBe(1);
  expect(document!.problems.map(({ file }) => file)).toEqual(damaged);
  for (const { offset } of document!.problems) expect(offset).toBeLessThanOrEqual(1000);
});

describe("verify on an unsupported path", () => {
  test.each([
    ["rejects a missing folder", "nowhere", 70, "does not exist"],
    ["rejects an empty folder", "empty", 70, "is empty"],
    ["rejects a file", "file", 70, "is not a folder"],
    ["rejects a folder with unrelated files", "photos", 70, "is not a ringbench data folder"],
    ["rejects the folder of a custom engine", "theirs", 70, "not built into ringbench"],
  ])("%s", async (_, name, code, message) => {
    const dir = path.join(root, name);
    if (name === "file") fs.writeFileSync(dir, "x");
    else if (name !== "nowhere") fs.mkdirSync(dir);
    if (name === "photos") fs.writeFileSync(path.join(dir, "holiday.jpg"), "x");
    if (name === "theirs") fs.writeFileSync(path.join(dir, "ENGINE"), "ringbench-engine mine 1\n");
    const { exit, err, out } = await cli("verify", dir);
    expect(err).toContain(message);
    expect(exit).toBe(code);
    expect(out).toBe("");
    expect(fs.existsSync(dir)).toBe(name !== "nowhere");
    if (name === "empty") expect(fs.readdirSync(dir)).toEqual([]);
  });

  test("rejects a native store, which has no read-only check", async () => {
    const dir = path.join(root, "sqlite");
    const engine = await openEngine("sqlite", { dir });
    await engine.put(encodeKey(1), encodeKey(2));
    await engine.close();
    const { exit, err } = await verify(dir);
    expect(exit).toBe(64);
    expect(err).toContain("has no read-only check");
  });

  test("exits with 64 if no folder is given", async () => {
    const { exit, err } = await cli("verify");
    expect(exit).toBe(64);
    expect(err).toContain("verify requires <dir>");
  });
});

test("verify fails while another process holds the lock, then prints what it checked", async () => {
  const dir = path.join(root, "text-output");
  const program = `
    import { openEngine } from ${JSON.stringify(REGISTRY)};
    const engine = await openEngine("memory", { dir: ${JSON.stringify(dir)} });
    await engine.put(new Uint8Array(3), new Uint8Array(100));
    console.log("open");
    process.stdin.on("end", () => engine.close()).resume();
  `;
  const holder = spawn(process.execPath, ["--input-type=module", "-e", program]);
  await new Promise((resolve) => holder.stdout.once("data", resolve));
  const locked = await cli("verify", dir);
  expect(locked.exit).toBe(70);
  expect(locked.err).toContain("ENGINE_LOCKED");
  holder.stdin.end();
  await new Promise((resolve) => holder.once("close", resolve));
  const child = spawn(process.execPath, [MAIN, "verify", dir]);
  let out = "";
  child.stdout.on("data", (chunk) => {
    out += chunk;
  });
  expect(await new Promise((resolve) => child.once("close", resolve))).toBe(0);
  expect(out).toMatch(/: memory, format \d+\n1 file, 1 record, 1 of them live, .* checked\nclean/);
});

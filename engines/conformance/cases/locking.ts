// Conformance cases for locking: open rejects a folder that is already open, or that belongs to
// another engine.

import path from "node:path";
import { putFile } from "../../storage/file-tree.ts";
import { claimFolder } from "../../storage/folder.ts";
import { encodeText, makePattern } from "../bytes.ts";
import { expectValue } from "../calls.ts";
import type { CaseContext, ConformanceCase } from "../case.ts";
import { expect, expectCode, sameBytes } from "../expect.ts";
import { startChild } from "../process.ts";

/** Returns the names and contents of the files directly in the folder. */
function readFolder(context: CaseContext, dir: string): Map<string, Uint8Array> {
  const { fileSystem } = context;
  const files = new Map<string, Uint8Array>();
  for (const name of fileSystem.listSync(dir)) {
    files.set(name, fileSystem.readFileSync(path.join(dir, name)));
  }
  return files;
}

async function expectRefusedUntouched(context: CaseContext, dir: string): Promise<void> {
  const before = readFolder(context, dir);
  await expectCode("ENGINE_WRONG_FOLDER", () => context.open(dir), `open of ${dir}`);
  const after = readFolder(context, dir);
  expect(
    [...after.keys()].join() === [...before.keys()].join(),
    () => `the rejected open changed the folder: ${[...after.keys()].join(", ")}`,
  );
  for (const [name, content] of before) {
    expect(sameBytes(after.get(name), content), () => `the rejected open changed ${name}`);
  }
}

export const lockingCases: readonly ConformanceCase[] = [
  {
    name:
      "locking: a second open in this process throws " +
      "ENGINE_LOCKED, and the first keeps working",
    rule: "open",
    needs: ["persistent"],
    calls: [],
    async run(context) {
      const dir = context.newDir();
      const engine = await context.open(dir);
      await engine.put(encodeText("k"), encodeText("v"));
      for (let i = 0; i < 3; i++) {
        await expectCode("ENGINE_LOCKED", () => context.open(dir), "a second open");
      }
      await engine.put(encodeText("k2"), encodeText("v2"));
      await expectValue(engine, "k", "v", "get from the engine that holds the lock");
      await engine.close();
      const reopened = await context.open(dir);
      await expectValue(reopened, "k2", "v2", "get after close and open");
    },
  },
  {
    name: "locking: two stores that are open at once do not interfere",
    rule: "open",
    needs: ["persistent"],
    calls: [],
    async run(context) {
      const firstStore = await context.open();
      const secondStore = await context.open();
      for (let i = 0; i < 50; i++) {
        await firstStore.put(encodeText(`k${i}`), makePattern(i, 20));
        await secondStore.put(encodeText(`k${i}`), makePattern(i + 1, 20));
      }
      await expectValue(firstStore, "k7", makePattern(7, 20), "get from the first store");
      await expectValue(secondStore, "k7", makePattern(8, 20), "get from the second store");
      await firstStore.close();
      await expectValue(
        secondStore,
        "k8",
        makePattern(9, 20),
        "get from the second store after the first was closed",
      );
    },
  },
  {
    name: "locking: the folder of another engine is refused, and nothing changes",
    rule: "open",
    needs: ["persistent"],
    calls: [],
    async run(context) {
      const dir = context.newDir();
      claimFolder(
        context.fileSystem,
        dir,
        { engine: "quite-another-engine", format: 1 },
        false,
      ).release();
      await expectRefusedUntouched(context, dir);
    },
  },
  {
    name: "locking: a folder that holds something else is refused, and nothing changes",
    rule: "open",
    needs: ["persistent"],
    calls: [],
    async run(context) {
      const dir = context.newDir();
      putFile(context.fileSystem, path.join(dir, "holiday-photo.jpg"), makePattern(1, 1000));
      await expectRefusedUntouched(context, dir);
    },
  },
  {
    name: "locking: another process is refused with ENGINE_LOCKED",
    rule: "open",
    needs: ["persistent", "processes"],
    calls: [],
    async run(context) {
      const dir = context.newDir();
      const engine = await context.open(dir);
      await engine.put(encodeText("k"), encodeText("v"));
      const child = startChild(context, { task: "hold", dir });
      const line = await child.nextLine();
      await child.kill();
      expect(
        line === "ENGINE_LOCKED",
        () => `unexpected result of open in the other process: ${line}`,
      );
      await expectValue(engine, "k", "v", "get from the engine that holds the lock");
      await engine.close();
      const second = startChild(context, { task: "hold", dir });
      const opened = await second.nextLine();
      expect(
        opened === "open",
        () => `unexpected result of open in the other process, after close: ${opened}`,
      );
      await second.kill();
    },
  },
  {
    name: "locking: a folder locked by another process is refused, and released after kill -9",
    rule: "open",
    needs: ["persistent", "processes"],
    calls: [],
    async run(context) {
      const dir = context.newDir();
      const child = startChild(context, { task: "hold", dir });
      const line = await child.nextLine();
      expect(line === "open", () => `unexpected result of open in the other process: ${line}`);
      await expectCode(
        "ENGINE_LOCKED",
        () => context.open(dir),
        "open while another process holds the lock",
      );
      await child.kill();
      const engine = await context.open(dir);
      await engine.put(encodeText("k"), encodeText("v"));
      await expectValue(engine, "k", "v", "get");
    },
  },
];

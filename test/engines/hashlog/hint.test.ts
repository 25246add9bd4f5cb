// A hint file only saves scanning a segment. If it is missing or corrupted, the store opens with
// the same records.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, it } from "vitest";
import { hashlogModule } from "../../../engines/hashlog/hashlog.ts";
import { bytes, getSmallFileSettings, inTempDir, open, readContents } from "../support/stores.ts";

const settings = getSmallFileSettings(hashlogModule);

describe("hint files", () => {
  it.each<["kept" | "removed" | "damaged", boolean]>([
    ["kept", true],
    ["removed", false],
    ["damaged", false],
  ])("%s: all records load (from hints: %s)", async (hintState, fromHints) => {
    await inTempDir(async (dir) => {
      const engine = await open(hashlogModule, dir, { settings });
      for (let i = 0; i < 300; i++) await engine.put(bytes(`key${i}`), bytes(`${i}`.repeat(200)));
      for (let i = 0; i < 300; i += 7) await engine.delete(bytes(`key${i}`));
      const before = await readContents(engine);
      await engine.close();
      for (const name of fs.readdirSync(dir).filter((file) => file.endsWith(".hint"))) {
        const file = path.join(dir, name);
        if (hintState === "removed") fs.rmSync(file);
        if (hintState === "damaged") {
          const content = fs.readFileSync(file);
          content[content.length >> 1]! ^= 4;
          fs.writeFileSync(file, content);
        }
      }
      const reopened = await open(hashlogModule, dir, { settings });
      const recovery = reopened.stats().recovery!;
      expect(Number(recovery.recordsFromHints) > 0).toBe(fromHints);
      expect(Number(recovery.recordsScanned) > 0).toBe(!fromHints);
      expect(await readContents(reopened)).toEqual(before);
      await reopened.close();
    });
  });
});

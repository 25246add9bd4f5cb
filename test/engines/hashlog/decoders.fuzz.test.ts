// Fuzzes the decoders of hint files and of the live-record file. A corrupted file must be ignored
// or rejected, and never trusted.

import assert from "node:assert";
import { expect, test } from "vitest";
import { hashlogModule } from "../../../engines/hashlog/hashlog.ts";
import { readHint } from "../../../engines/hashlog/hint.ts";
import { LIVE_NAME, readLiveFile } from "../../../engines/hashlog/live-file.ts";
import { formatHintName, parseSegmentId } from "../../../engines/hashlog/segments.ts";
import { type ManifestEntry, readManifest } from "../../../engines/storage/manifest.ts";
import { fuzz } from "../../support/fuzz.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { buildTinyStore, STORE_DIR } from "../support/tiny-store.ts";

const { files } = await buildTinyStore(hashlogModule, "os", true, 12);
const manifestEntries = readManifest(new MemoryFileSystem(files), STORE_DIR)!;

function createFileSystem(name: string, content: Uint8Array): MemoryFileSystem {
  return new MemoryFileSystem(new Map([[`${STORE_DIR}/${name}`, content]]));
}

/** Returns the contents of a hint file as text, or undefined if it is rejected. */
function dumpHint(content: Uint8Array, id: number): string | undefined {
  const hint = readHint(createFileSystem(formatHintName(id), content), STORE_DIR, id);
  if (hint === undefined) return undefined;
  const { coveredBytes, maxSequence, fingerprint } = hint;
  const lines = [[coveredBytes, maxSequence, fingerprint].join()];
  hint.forEach((kind, bytes, start, keyLength, valueLength, offset, sequence) => {
    const key = Buffer.from(bytes.subarray(start, start + keyLength)).toString("hex");
    lines.push([kind, key, valueLength, offset, sequence].join());
  });
  return lines.join("\n");
}

test("a corrupted hint file is ignored, or decodes to the original contents", () => {
  const id = parseSegmentId(manifestEntries[0]!.name)!;
  const sample = files.get(`${STORE_DIR}/${formatHintName(id)}`)!;
  const written = dumpHint(sample, id)!;
  expect(written.split("\n").length).toBeGreaterThan(3);
  fuzz({
    samples: [sample],
    rejectionCodes: [],
    accepts(input) {
      const found = dumpHint(input, id);
      if (found !== undefined) assert.strictEqual(found, written);
      return found !== undefined;
    },
  });
});

/** Returns, as text, the liveness of every offset at which a record can begin. */
function dumpLiveFile(content: Uint8Array, segments: readonly ManifestEntry[]): string | undefined {
  const live = readLiveFile(createFileSystem(LIVE_NAME, content), STORE_DIR, segments);
  if (live === undefined) return undefined;
  const bits = segments.map(({ name, sizeBytes }) => {
    const id = parseSegmentId(name)!;
    const isLive = Array.from({ length: sizeBytes! / 16 }, (_, i) => live.isLive(id, 16 * i));
    return `${live.getFingerprint(id)}: ${isLive.map(Number).join("")}`;
  });
  return [live.sequence, live.keys, ...bits].join("\n");
}

test("a corrupted live-record file is rejected, or decodes to the original contents", () => {
  const sample = files.get(`${STORE_DIR}/${LIVE_NAME}`)!;
  const written = dumpLiveFile(sample, manifestEntries)!;
  expect(written).toContain("1");
  fuzz({
    samples: [sample],
    rejectionCodes: ["ENGINE_CORRUPTION"],
    accepts(input) {
      const found = dumpLiveFile(input, manifestEntries);
      if (found !== undefined) assert.strictEqual(found, written);
      return found !== undefined;
    },
  });
});

import { describe, expect, test } from "vitest";
import { IncarnationFile } from "../../../cluster/membership/incarnation-file.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { fuzz } from "../../support/fuzz.ts";

function openIncarnationFile(disk: MemoryDisk, node = "n1"): IncarnationFile {
  return new IncarnationFile({ files: disk.mount(), dir: "/data/members", node });
}

describe("the incarnation file", () => {
  test("starts at 1, and after each restart above all reserved incarnations", () => {
    const disk = new MemoryDisk();
    let highest = 0;
    for (let restart = 0; restart < 5; restart++) {
      const file = openIncarnationFile(disk);
      expect(file.first).toBeGreaterThan(highest);
      if (restart === 0) expect(file.first).toBe(1);
      highest = file.first + restart * 50_000;
      expect(file.reserve(highest)).toBe(true);
      disk.losePower(new Random(restart));
    }
  });

  test("restarts at 1 if it belongs to another node, or is truncated or corrupted", () => {
    for (const damage of ["node", "cut", "flip", "magic"]) {
      const disk = new MemoryDisk();
      openIncarnationFile(disk);
      disk.kill();
      const [[path, bytes]] = [...disk.files()] as [[string, Uint8Array]];
      const damaged = damage === "cut" ? bytes.slice(1) : bytes.slice();
      if (damage === "flip") damaged[17]! ^= 1;
      if (damage === "magic") damaged[0]! ^= 1;
      const damagedDisk = new MemoryDisk(new Map([[path, damaged]]));
      expect(openIncarnationFile(damagedDisk, damage === "node" ? "n2" : "n1").first, damage).toBe(
        1,
      );
    }
  });

  test("does not throw on a full disk, and only fails to reserve more incarnations", () => {
    const disk = new MemoryDisk();
    const file = openIncarnationFile(disk);
    disk.capacityBytes = 0;
    expect(file.reserve(file.first + 10)).toBe(true);
    expect(file.reserve(file.first + 100_000)).toBe(false);
    disk.capacityBytes = Number.POSITIVE_INFINITY;
    expect(file.reserve(file.first + 100_001)).toBe(true);
  });

  test("cannot be opened on a full disk", () => {
    const disk = new MemoryDisk();
    disk.capacityBytes = 0;
    expect(() => openIncarnationFile(disk)).toThrow(
      expect.objectContaining({ code: "ENGINE_NO_SPACE" }),
    );
  });
});

test("a damaged incarnation file is treated as missing, and never misread", () => {
  const disk = new MemoryDisk();
  openIncarnationFile(disk);
  const [[name, sample]] = [...disk.files()] as [[string, Uint8Array]];
  disk.kill();
  const next = openIncarnationFile(disk).first;
  expect(next).toBeGreaterThan(1);
  fuzz({
    samples: [sample],
    rejectionCodes: [],
    accepts(input) {
      const { first } = openIncarnationFile(new MemoryDisk(new Map([[name, input]])));
      if (first !== 1 && first !== next) throw new Error(`unexpected first incarnation ${first}`);
      return first === next;
    },
  });
});

import { expect, test } from "vitest";
import {
  computeFilesAfterPowerLoss,
  type DiskEvent,
} from "../../../engines/power-loss/recorded-disk.ts";
import { Random } from "../../../workloads/random.ts";

const open = (file: string): DiskEvent => ({ kind: "open", file });
const write = (file: string, text: string): DiskEvent => {
  return { kind: "write", file, bytes: Buffer.from(text), position: 0 };
};
const synced = (file: string, sync: number): DiskEvent[] => [
  { kind: "sync-begin", file, sync },
  { kind: "sync-end", file, sync },
];
/** The path of the recorded folder itself. */
const FOLDER = "";

/** Simulates many power losses, and returns the distinct contents that each file was left with. */
function collectOutcomes(events: readonly DiskEvent[]): Record<string, string[]> {
  const found: Record<string, Set<string>> = {};
  const names = new Set(events.map((event) => event.file));
  for (let seed = 0; seed < 300; seed++) {
    const files = computeFilesAfterPowerLoss(events, new Random(seed));
    for (const name of names) {
      const bytes = files.get(name);
      found[name] ??= new Set();
      found[name].add(bytes === undefined ? "absent" : Buffer.from(bytes).toString());
    }
  }
  return Object.fromEntries(Object.entries(found).map(([name, all]) => [name, [...all].sort()]));
}

test("synced data survives, and unsynced data may or may not", () => {
  const events = [open("a"), write("a", "old"), ...synced("a", 1), write("a", "new")];
  expect(collectOutcomes(events)).toEqual({ a: ["absent", "new", "old"] });
  const { a, b } = collectOutcomes([...events, ...synced(FOLDER, 2), open("b")]);
  expect({ a, b }).toEqual({ a: ["new", "old"], b: ["", "absent"] });
});

test("directory changes survive in order, and a folder sync makes them durable", () => {
  const changes: DiskEvent[] = [
    ...[open("a"), open("c"), ...synced(FOLDER, 1)],
    { kind: "rename", file: "a", to: "b" },
    { kind: "remove", file: "c" },
  ];
  const listSurvivors = (seed: number) =>
    [...computeFilesAfterPowerLoss(changes, new Random(seed)).keys()].sort().join();
  const all = new Set(Array.from({ length: 100 }, (_, seed) => listSurvivors(seed)));
  expect([...all].sort()).toEqual(["a,c", "b", "b,c"]);
});

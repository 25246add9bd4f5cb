import { expect, test } from "vitest";
import { MemoryLimit } from "../../../../cluster/replication/memory-limit.ts";
import { UnsentResponses } from "../../../../cluster/transport/grpc/unsent-responses.ts";
import { ManualTimers } from "../../server/manual-timers.ts";

test("a client that has stopped reading is disconnected, but only when memory is short", () => {
  const timers = new ManualTimers();
  const responses = new UnsentResponses(new MemoryLimit(2000), timers);
  const disconnected = new Set<string>();
  const stalled = responses.open(() => disconnected.add("stalled"));
  const slow = responses.open(() => disconnected.add("slow"));
  const readSlowly = (): void => {
    for (let i = 0; i < 10; i++) {
      slow.markSent(1);
      timers.fireAll();
    }
  };
  stalled.addUnsent(100);
  slow.addUnsent(100);
  readSlowly();
  expect([...disconnected]).toEqual([]);
  slow.addUnsent(700);
  readSlowly();
  expect([...disconnected]).toEqual(["stalled"]);
});

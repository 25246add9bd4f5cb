import { status } from "@grpc/grpc-js";
import { expect, test } from "vitest";
import { PartialMessages } from "../../../../cluster/transport/grpc/partial-messages.ts";
import { ManualTimers } from "../../server/manual-timers.ts";

const MIB = 2 ** 20;

function createLimits(bytesMax: number) {
  const timers = new ManualTimers();
  const limits = new PartialMessages({ bytesMax, timers, isNode: (peer) => peer === "node" });
  const begin = (peer: "node" | "client", bytes: number) => {
    const source = {
      state: "open",
      readBytes: 0,
      isHeld: false,
      countReadBytes: () => source.readBytes,
      isPaused: () => source.isHeld,
      refuse: ({ code }: { readonly code: status }) => void (source.state = status[code]),
    };
    limits.reserve(source, peer, bytes);
    return source;
  };
  return { timers, limits, begin };
}

test("a client's message above its share is refused, unless the limit is low", () => {
  expect(createLimits(256 * MIB).begin("client", 128 * MIB + 1).state).toBe("RESOURCE_EXHAUSTED");
  expect(createLimits(512 * MIB).begin("client", 200 * MIB).state).toBe("open");
  expect(createLimits(256 * MIB).begin("node", 200 * MIB).state).toBe("open");
  expect(createLimits(MIB).begin("client", 8 * MIB).state).toBe("open");
});

test("the largest message gives way, but never that of a node to a client", () => {
  const { begin } = createLimits(1000);
  const node = begin("node", 450);
  const large = begin("client", 300);
  const medium = begin("client", 200);
  expect(begin("client", 300).state).toBe("RESOURCE_EXHAUSTED");
  expect(large.state).toBe("open");
  const states = [begin("client", 100), large, medium, node].map(({ state }) => state);
  expect(states).toEqual(["open", "RESOURCE_EXHAUSTED", "open", "open"]);
  expect([begin("node", 400).state, node.state]).toEqual(["open", "RESOURCE_EXHAUSTED"]);
});

test("only a node that makes progress, or a stream that is not read, gets more time", () => {
  const { begin, timers, limits } = createLimits(256 * MIB);
  const [client, paused, complete] = [1, 2, 3].map(() => begin("client", 8 * MIB));
  const slow = begin("node", 8 * MIB);
  const steady = begin("node", 8 * MIB);
  client!.readBytes = steady.readBytes = MIB;
  slow.readBytes = 10_000;
  paused!.isHeld = true;
  limits.release(complete!);
  const listOpen = () =>
    [client, paused, complete, slow, steady].filter((it) => it!.state === "open");
  timers.fireAll();
  expect(listOpen()).toEqual([paused, complete, steady]);
  paused!.isHeld = false;
  timers.fireAll();
  expect(listOpen()).toEqual([complete]);
  expect(begin("client", 128 * MIB).state).toBe("open");
});

// The cases follow memberlist's queue_test.go. A prefix in a title names the corresponding test
// there.

import { describe, expect, test } from "vitest";
import { BroadcastQueue } from "../../../cluster/membership/broadcast-queue.ts";

/** Returns a queue with four messages of 18 bytes each, the size used in memberlist's tests. */
function createFilledQueue(): BroadcastQueue {
  const queue = new BroadcastQueue();
  for (const name of ["test", "foo", "bar", "baz"]) queue.add(name, new Uint8Array(18));
  return queue;
}

function listNames(queue: BroadcastQueue): string[] {
  return queue.listInSendOrder().map(({ name }) => name);
}

describe("the broadcast queue", () => {
  test("Queue: a newer rumour replaces an older rumour with the same name", () => {
    const queue = new BroadcastQueue();
    for (const name of ["test", "foo", "bar"]) queue.add(name, new Uint8Array(1));
    expect(listNames(queue)).toEqual(["bar", "foo", "test"]);
    let done = 0;
    queue.add("test", new Uint8Array(1), () => done++);
    expect(listNames(queue)).toEqual(["test", "bar", "foo"]);
    queue.add("test", new Uint8Array(1));
    expect([queue.length, done]).toEqual([3, 1]);
  });

  test("GetBroadcasts: takes as many rumours as fit, including their overhead", () => {
    expect(createFilledQueue().take(2, 80, 100)).toHaveLength(4);
    expect(createFilledQueue().take(3, 80, 100)).toHaveLength(3);
    expect(new BroadcastQueue().take(3, 80, 100)).toEqual([]);
  });

  test("GetBroadcasts_Limit: drops a rumour once it reaches the transmission limit", () => {
    const queue = createFilledQueue();
    const taken = [1, 2, 3, 4].map(() => queue.take(3, 80, 2).length);
    expect(taken).toEqual([3, 3, 2, 0]);
    expect(queue.length).toBe(0);
  });

  test("a shorter rumour fills the space that a longer rumour leaves", () => {
    const queue = new BroadcastQueue();
    for (const length of [10, 30, 25]) queue.add(`${length}`, new Uint8Array(length));
    expect(queue.take(0, 42, 9).map(({ length }) => length)).toEqual([30, 10]);
  });

  test("Ordering: the rumours with the fewest transmissions come first", () => {
    const queue = new BroadcastQueue();
    [0, 10, 3, 4, 7].forEach((transmits, i) => {
      queue.add(`m${i}`, new Uint8Array(1), undefined, transmits);
    });
    const transmits = queue.listInSendOrder().map((rumour) => rumour.transmits);
    expect(transmits.reverse()).toEqual([10, 7, 4, 3, 0]);
  });

  test("Prune: drops the two oldest rumours, and calls their callbacks", () => {
    const queue = new BroadcastQueue();
    const dropped: string[] = [];
    for (const name of ["test", "foo", "bar", "baz"]) {
      queue.add(name, new Uint8Array(18), () => dropped.push(name));
    }
    queue.prune(2);
    expect(dropped.sort()).toEqual(["foo", "test"]);
    expect(listNames(queue)).toEqual(["baz", "bar"]);
    queue.prune(2);
    expect(queue.length).toBe(2);
  });
});

import { expect, test } from "vitest";
import { MicrotaskGroupCommit } from "../../../engines/native/native-engine.ts";

test("writers in the same tick share one commit and one promise", async () => {
  let commits = 0;
  const turn = new MicrotaskGroupCommit(() => commits++);
  const first = turn.join();
  expect(turn.join()).toBe(first);
  expect(commits).toBe(0);
  await first;
  expect(commits).toBe(1);
  const second = turn.join();
  expect(second).not.toBe(first);
  await second;
  expect(commits).toBe(2);
});

test("writers resumed by one commit share the next commit", async () => {
  let commits = 0;
  const turn = new MicrotaskGroupCommit(() => commits++);
  const client = async () => {
    for (let i = 0; i < 10; i++) await turn.join();
  };
  await Promise.all(Array.from({ length: 64 }, client));
  expect(commits).toBe(10);
});

test("settle() commits a pending group early, and only once", async () => {
  let commits = 0;
  const turn = new MicrotaskGroupCommit(() => commits++);
  turn.settle();
  expect(commits).toBe(0);
  const waiting = turn.join();
  turn.settle();
  expect(commits).toBe(1);
  const next = turn.join();
  await waiting;
  await next;
  expect(commits).toBe(2);
});

test("a failed commit rejects all its writers, and the next group starts afresh", async () => {
  let fail = true;
  const turn = new MicrotaskGroupCommit(() => {
    if (fail) throw new Error("disk");
  });
  const waiting = [turn.join(), turn.join()];
  for (const one of waiting) await expect(one).rejects.toThrow("disk");
  fail = false;
  await expect(turn.join()).resolves.toBeUndefined();
});

import { expect, test } from "vitest";
import { MicrotaskGroupCommit } from "../../../engines/native/native-engine.ts";

test("writers in the same tick share one commit and one promise", async () => {
  let commits = 0;
  const group = new MicrotaskGroupCommit(() => commits++);
  const first = group.join();
  expect(group.join()).toBe(first);
  expect(commits).toBe(0);
  await first;
  expect(commits).toBe(1);
  const second = group.join();
  expect(second).not.toBe(first);
  await second;
  expect(commits).toBe(2);
});

test("writers resumed by one commit share the next commit", async () => {
  let commits = 0;
  const group = new MicrotaskGroupCommit(() => commits++);
  const client = async () => {
    for (let i = 0; i < 10; i++) await group.join();
  };
  await Promise.all(Array.from({ length: 64 }, client));
  expect(commits).toBe(10);
});

test("settle() commits a pending group early, and only once", async () => {
  let commits = 0;
  const group = new MicrotaskGroupCommit(() => commits++);
  group.settle();
  expect(commits).toBe(0);
  const waiting = group.join();
  group.settle();
  expect(commits).toBe(1);
  const next = group.join();
  await waiting;
  await next;
  expect(commits).toBe(2);
});

test("a failed commit rejects all its writers, and the next group starts afresh", async () => {
  let fail = true;
  const group = new MicrotaskGroupCommit(() => {
    if (fail) throw new Error("disk");
  });
  const waiting = [group.join(), group.join()];
  for (const write of waiting) await expect(write).rejects.toThrow("disk");
  fail = false;
  await expect(group.join()).resolves.toBeUndefined();
});

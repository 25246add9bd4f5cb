// Goal: clusters that share a machine get fair turns, in no fixed order.

import { expect, test } from "vitest";
import { Turns } from "../../../../bench/run/rounds/turns.ts";
import { yieldToEventLoop } from "../../../../engines/storage/machine.ts";
import { Random } from "../../../../workloads/random.ts";

async function takeTurns(turns: Turns, name: string, count: number, log: string[]) {
  using share = turns.join(name);
  for (let taken = 0; taken < count; taken++) {
    await share.nextTurn();
    log.push(name);
    await yieldToEventLoop();
  }
}

test("each round has one turn of every participant, in a varying order", async () => {
  const turns = new Turns(new Random(1));
  const log: string[] = [];
  await Promise.all(["a", "b", "c"].map((name) => takeTurns(turns, name, 20, log)));
  const rounds = Array.from({ length: 19 }, (_, i) => log.slice(3 * i, 3 * i + 3).join(""));
  for (const round of rounds) expect([...round].sort().join("")).toBe("abc");
  expect(new Set(rounds).size).toBeGreaterThan(3);
});

test("the others go on when a participant has left", async () => {
  const turns = new Turns(new Random(1));
  const log: string[] = [];
  await Promise.all([takeTurns(turns, "a", 1, log), takeTurns(turns, "b", 3, log)]);
  expect(log.toSorted()).toEqual(["a", "b", "b", "b"]);
});

// Kills a writing process with kill -9 at each durability level, and reopens the store. A prefix of
// the writes must survive, including all acknowledged ones (rule R6 in engines/engine.ts). Each
// level runs with writes logged one by one (`one`), and grouped per event-loop tick (`tick`).

import { DURABILITIES, type Durability } from "../engine.ts";
import type { CaseContext, ConformanceCase } from "./case.ts";
import { expectPrefix } from "./crash-plan.ts";
import { expect } from "./expect.ts";
import { startChild } from "./process.ts";

const ROUNDS = 3;
const CLIENTS = 16;

/** Kills a writer after some acknowledgements. Returns the last acknowledged operation, or -1. */
async function writeAndKill(
  context: CaseContext,
  dir: string,
  durability: Durability,
  writeGrouping: "one" | "tick",
  first: number,
): Promise<number> {
  const acknowledgements = 1 + context.random.below(400);
  const child = startChild(context, {
    task: "write",
    dir,
    overrides: { durability, writeGrouping },
    first,
    clients: writeGrouping === "tick" ? CLIENTS : 1,
  });
  const opened = await child.nextLine();
  expect(opened === "open", () => `the writer process could not open the store: ${opened}`);
  for (let i = 0; i < acknowledgements; i++) await child.nextLine();
  await child.kill();
  let last = -1;
  for (const line of child.lines) if (line !== "open") last = Math.max(last, Number(line));
  return last;
}

async function killAndReopen(
  context: CaseContext,
  durability: Durability,
  writeGrouping: "one" | "tick",
): Promise<void> {
  const dir = context.newDir();
  let first = 0;
  for (let round = 1; round <= ROUNDS; round++) {
    const acknowledged = await writeAndKill(context, dir, durability, writeGrouping, first);
    const last = await expectPrefix(context, {
      dir,
      overrides: { durability, writeGrouping },
      acknowledged,
      mayLoseAcknowledged: durability === "memory",
      at: `seed ${context.seed}, round ${round}, killed after operation ${acknowledged}`,
    });
    first = last + 1;
  }
}

function createCrashCase(durability: Durability, writeGrouping: "one" | "tick"): ConformanceCase {
  const clients =
    writeGrouping === "one" ? "one client" : `${CLIENTS} clients with writes grouped per tick`;
  return {
    name:
      `crash: kill -9 at ${durability} keeps a prefix that includes ` +
      `all acknowledged writes, ${clients}`,
    rule: "R6",
    needs: ["persistent", "processes"],
    durability,
    run: (context) => killAndReopen(context, durability, writeGrouping),
  };
}

export const crashCases: readonly ConformanceCase[] = DURABILITIES.flatMap((durability) => [
  createCrashCase(durability, "one"),
  createCrashCase(durability, "tick"),
]);

// Kills a writing process with kill -9 at each durability level, and reopens the store. A prefix of
// the writes must survive, including all acknowledged ones (rule R6 in engines/engine.ts). Each
// level runs with writes logged one by one (`one`), and grouped per event-loop tick (`tick`).

import { DURABILITIES, type Durability } from "../../engine.ts";
import { type CaseContext, type ConformanceCase, WRITE_CALLS } from "../case.ts";
import { expect } from "../expect.ts";
import { startChild } from "../process.ts";
import {
  expectPrefix,
  findNextOperation,
  OLD_STORE_OPERATIONS,
  type OperationKind,
  SINGLE_CHANGES,
} from "./crash-plan.ts";

const CLIENTS = 16;

type Level = { readonly durability: Durability; readonly writeGrouping: "one" | "tick" };

/** What a process does to the store before it is killed. */
interface Round {
  /** The kill directly follows an operation of this kind. By default, it comes amid the writes. */
  readonly endsWith?: OperationKind;
  /** With `endsWith`, the minimum number of operations before that one. Default: 0. */
  readonly operations?: number;
  readonly compacts?: boolean;
}

/** A later put may save a write that an engine has held back, so some rounds end without one. */
const ROUNDS: readonly Round[] = [{}, ...SINGLE_CHANGES.map((endsWith) => ({ endsWith })), {}];

/** Starts a writer at operation `first`, and kills it. Returns what it was known to have done. */
async function writeAndKill(
  context: CaseContext,
  { dir, overrides, first }: { dir: string; overrides: Level; first: number },
  { endsWith, operations = 0, compacts = false }: Round,
): Promise<{ acknowledged: number; started?: number }> {
  const last = endsWith && findNextOperation(endsWith, first + operations);
  const child = startChild(context, {
    task: "write",
    dir,
    overrides,
    first,
    compacts,
    clients: overrides.writeGrouping === "tick" ? CLIENTS : 1,
    ...(last !== undefined && { last }),
  });
  const opened = await child.nextLine();
  expect(opened === "open", () => `the writer process could not open the store: ${opened}`);
  const acknowledgements = last === undefined ? 1 + context.random.below(400) : last - first + 1;
  for (let i = 0; i < acknowledgements; i++) await child.nextLine();
  await child.kill();
  let acknowledged = -1;
  for (const line of child.lines.slice(1)) acknowledged = Math.max(acknowledged, Number(line));
  return { acknowledged, ...(last !== undefined && { started: last }) };
}

async function killAndReopen(
  context: CaseContext,
  overrides: Level,
  rounds: readonly Round[],
): Promise<void> {
  const dir = context.newDir();
  let first = 0;
  for (const [i, round] of rounds.entries()) {
    const progress = await writeAndKill(context, { dir, overrides, first }, round);
    const kill = `${round.compacts ? "compacted, and " : ""}killed after operation`;
    const last = await expectPrefix(context, {
      dir,
      overrides,
      ...progress,
      mayLoseAcknowledged: overrides.durability === "memory",
      at: `seed ${context.seed}, round ${i + 1}, ${kill} ${progress.acknowledged}`,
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
    calls: WRITE_CALLS,
    crash: { kind: "kill", writeGrouping },
    durability,
    // At `memory` the last write may be lost, so its kind does not matter.
    run: (context) =>
      killAndReopen(
        context,
        { durability, writeGrouping },
        durability === "memory" ? [{}, {}] : ROUNDS,
      ),
  };
}

/** Only at `os`: a kill cannot tell the levels apart, and so many real syncs could take minutes. */
const OLD_STORE_CASE: ConformanceCase = {
  name: "crash: an old store keeps all acknowledged writes through kill -9 at os",
  rule: "R6",
  needs: ["persistent", "processes"],
  calls: WRITE_CALLS,
  crash: { kind: "kill" },
  isSlow: true,
  durability: "os",
  run: (context) =>
    killAndReopen(context, { durability: "os", writeGrouping: "tick" }, [
      { endsWith: "a put", operations: OLD_STORE_OPERATIONS },
      // Some engines replace their log only when they are told to.
      { endsWith: "a put", operations: 20, compacts: context.supports.compact },
    ]),
};

export const crashCases: readonly ConformanceCase[] = [
  ...DURABILITIES.flatMap((level) => [
    createCrashCase(level, "one"),
    createCrashCase(level, "tick"),
  ]),
  OLD_STORE_CASE,
];

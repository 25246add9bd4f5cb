import { expect, test } from "vitest";
import { runFinalReads } from "../../../../bench/run/verify/final-reads.ts";
import { StalenessOracle } from "../../../../bench/staleness/oracle.ts";
import type { CheckedStore } from "../../../../bench/targets/run-target.ts";

const KEY = new TextEncoder().encode("key");

/**
 * Runs the final reads, which look for lost writes after a run, on one key whose replica recovers
 * after the given number of retry waits. `unread` counts the keys that could not be read.
 */
async function readAfterOutage(waitsNeeded: number) {
  const oracle = new StalenessOracle({ now: () => 0 }, false);
  const value = oracle.beginWrite(0, 1, KEY, new Uint8Array(8), undefined)!;
  oracle.endWrite(0);
  let waits = 0;
  const getFromAll = async () => {
    if (waits < waitsNeeded) throw new Error("too few replicas are up");
    return { values: [value] };
  };
  const client = { getFromAll, codeOf: () => "UNAVAILABLE" } as unknown as CheckedStore["client"];
  const unread = await runFinalReads({ client, oracle }, async () => {
    waits++;
  });
  return { unread, waits, lost: oracle.computeStaleness().lostUpdates };
}

test("an unavailable key is retried, with at most three attempts", async () => {
  expect(await readAfterOutage(0)).toEqual({ unread: 0, waits: 0, lost: 0 });
  expect(await readAfterOutage(2)).toEqual({ unread: 0, waits: 2, lost: 0 });
  expect(await readAfterOutage(9)).toEqual({ unread: 1, waits: 2, lost: 0 });
});

import { expect, test } from "vitest";
import { runFinalReads } from "../../../bench/run/final-reads.ts";
import { StalenessOracle } from "../../../bench/staleness/oracle.ts";
import type { CheckedStore } from "../../../bench/targets/run-target.ts";

const KEY = new TextEncoder().encode("key");

/** One key was written, and a replica of it is back after so many rests. */
async function unreadAfter(restsNeeded: number) {
  const oracle = new StalenessOracle({ now: () => 0 }, false);
  const value = oracle.beginWrite(0, 1, KEY, new Uint8Array(8), undefined)!;
  oracle.endWrite(0);
  let rests = 0;
  const getFromAll = async () => {
    if (rests < restsNeeded) throw new Error("too few are up");
    return { values: [value] };
  };
  const client = { getFromAll, codeOf: () => "UNAVAILABLE" } as unknown as CheckedStore["client"];
  const unread = await runFinalReads({ client, oracle }, async () => {
    rests++;
  });
  return { unread, rests, lost: oracle.computeStaleness().lostUpdates };
}

test("a key is read again when a replica was not there yet, up to three times", async () => {
  expect(await unreadAfter(0)).toEqual({ unread: 0, rests: 0, lost: 0 });
  expect(await unreadAfter(2)).toEqual({ unread: 0, rests: 2, lost: 0 });
  expect(await unreadAfter(9)).toEqual({ unread: 1, rests: 2, lost: 0 });
});

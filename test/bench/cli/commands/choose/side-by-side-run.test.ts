import { expect, test } from "vitest";
import {
  loadingOn,
  progressOn,
  roughPlanText,
} from "../../../../../bench/cli/commands/choose/side-by-side-run.ts";
import { processContext } from "../../../../../bench/cli/context.ts";
import { VirtualTime } from "../../../virtual-time.ts";

function shown(isTTY: boolean): string {
  let text = "";
  const clock = new VirtualTime();
  const stderr = { isTTY, write: (more: string) => (text += more) };
  const tell = progressOn({ clock, stderr });
  for (const [i, part] of [0, 0.2, 0.4, 0.5].entries()) {
    tell("loading 3 of 7: lsm", part);
    clock.spend(i === 0 ? 1e9 : 9.5e9);
  }
  tell("loading 4 of 7: memory", 0);
  return text;
}

test("without a terminal, loading tells how far it is about every ten seconds", () => {
  expect(shown(false)).toBe(
    "loading 3 of 7: lsm ...\nloading 3 of 7: lsm 40 %, 15.8 s left\nloading 4 of 7: memory ...\n",
  );
});

test("on a terminal it is one line that is drawn over", () => {
  expect(shown(true).split("\r\x1b[K").slice(1, 3)).toEqual([
    ...["loading 3 of 7: lsm 0 %", "loading 3 of 7: lsm 20 %, 4.00 s left"],
  ]);
});

test("a plan that takes longer than the user gave says why", () => {
  const plan = { seconds: 30, startsMs: 17_000, engines: 7 };
  expect(roughPlanText(plan)).toBe(
    "7 engines x 4 starts need about 1 min 59 s, and the time to load; " +
      "fewer --engines are quicker",
  );
  expect(roughPlanText({ ...plan, engines: 1 })).toBe("about 30.0 s, and the time to load");
  expect(roughPlanText({ ...plan, engines: 1, isLoaded: true })).toBe("about 30.0 s");
});

test("loading is estimated, and corrected by the pace of the first engines", () => {
  const plan = { seconds: 30, startsMs: 1000, engines: 1, loadingMs: 20_000 };
  expect(roughPlanText(plan)).toBe("about 30.0 s, and about 20.0 s to load");
  const said: string[] = [];
  let nowS = 0;
  const clock = { now: () => nowS * 1e9 };
  const hear = loadingOn({ ...processContext([]), clock, warn: (line) => void said.push(line) });
  for (const [done, atS] of [0, 20, 40, 150].entries()) {
    nowS = atS;
    hear(done, 4);
  }
  expect(said).toEqual(["3 more to load, about 1 min 0 s", "1 more to load, about 50.0 s"]);
});

import { expect, test } from "vitest";
import { checkLoad, createLoadMeter } from "../../../bench/doctor/machine-load.ts";

/** Creates a meter on a machine in virtual time, whose other programs use `state.used` cores. */
function createMeter(cores: number, used: number) {
  const state = { used, atMs: 0, othersMs: 0, pausedMs: 0 };
  const pass = (ms: number) => {
    state.atMs += ms;
    state.othersMs += state.used * ms;
  };
  const measure = createLoadMeter({
    read: () => ({ atMs: state.atMs, cores, othersMs: state.othersMs }),
    pause: (ms) => {
      state.pausedMs += ms;
      pass(ms);
    },
  });
  return { state, pass, measure };
}

test("an idle machine is recognised without a pause", () => {
  const { state, pass, measure } = createMeter(2, 0.1);
  pass(200);
  expect(checkLoad(measure(2), 2).state).toBe("good");
  expect(state.pausedMs).toBe(0);
});

test("one busy thread on two cores is reported, after one short pause", () => {
  const { state, pass, measure } = createMeter(2, 1);
  pass(200);
  expect(checkLoad(measure(2), 2)).toMatchObject({
    state: "poor",
    found: "the machine was busy before the run: other programs used 1.0 of 2 cores",
  });
  expect(measure(2)).toBe(1);
  expect(state.pausedMs).toBe(100);
});

test("work that has ended does not count", () => {
  const { state, pass, measure } = createMeter(2, 2);
  pass(5000);
  state.used = 0;
  expect(measure(2)).toBe(0);
});

test("a process that has run for long sees the present load", () => {
  const { state, pass, measure } = createMeter(2, 0);
  pass(200);
  expect(measure(2)).toBe(0);
  pass(60_000);
  state.used = 1;
  expect(measure(2)).toBe(1);
});

test("under a quota, other programs count only once they leave too few cores", () => {
  expect(createMeter(64, 40).measure(2)).toBe(0);
  expect(createMeter(64, 63).measure(2)).toBe(1);
});

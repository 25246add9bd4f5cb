const IS_NIGHTLY = process.env.RINGBENCH_NIGHTLY === "1";

/** Returns all cases in a nightly run. CI lacks the time for that, and gets the sample. */
export function selectCases<Case>(all: readonly Case[], sample: readonly NoInfer<Case>[]): Case[] {
  return all.filter((each) => IS_NIGHTLY || sample.includes(each));
}

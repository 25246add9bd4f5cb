import type { Reader } from "./reader.ts";

export const CRITERION: Reader = {
  title: "Criterion",
  recognizes: () => false,
  read: () => ({ runs: [] }),
};

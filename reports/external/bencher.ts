import type { Reader } from "./reader.ts";

export const BENCHER: Reader = {
  title: "Bencher",
  recognizes: () => false,
  read: () => ({ runs: [] }),
};

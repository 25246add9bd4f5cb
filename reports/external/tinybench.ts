import type { Reader } from "./reader.ts";

export const TINYBENCH: Reader = {
  title: "tinybench",
  recognizes: () => false,
  read: () => ({ runs: [] }),
};

import type { Reader } from "./reader.ts";

export const VITEST: Reader = {
  title: "Vitest",
  recognizes: () => false,
  read: () => ({ runs: [] }),
};

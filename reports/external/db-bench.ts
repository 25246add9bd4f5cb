import type { Reader } from "./reader.ts";

export const DB_BENCH: Reader = {
  title: "db_bench",
  recognizes: () => false,
  read: () => ({ runs: [] }),
};

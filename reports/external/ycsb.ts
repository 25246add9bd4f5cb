import type { Reader } from "./reader.ts";

export const YCSB: Reader = { title: "YCSB", recognizes: () => false, read: () => ({ runs: [] }) };

import type { Reader } from "./reader.ts";

export const GO: Reader = { title: "Go", recognizes: () => false, read: () => ({ runs: [] }) };

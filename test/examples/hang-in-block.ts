// Preloaded into a shard, which then hangs between the two rows of its second block until it is
// killed. A test can therefore requeue it at a known point, without a race.

import fs from "node:fs";
import { Journal } from "../../bench/run/journal/journal.ts";

const ROWS_BEFORE_HANG = 3;

const { add } = Journal.prototype;
let rows = 0;
Journal.prototype.add = function (...args) {
  add.apply(this, args);
  if (++rows < ROWS_BEFORE_HANG) return;
  fs.writeFileSync("hanging", "");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
};

// Runs the reader thread of follower.ts, and also counts the lsm tables that it holds fully in
// memory (image-counter.ts).

import "./image-counter.ts";
import "./follower.ts";

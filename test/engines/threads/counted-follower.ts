// Runs follower.ts in a thread that also counts its unpacked table images (image-counter.ts).

import "./image-counter.ts";
import "./follower.ts";

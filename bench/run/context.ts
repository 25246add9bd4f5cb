// What a benchmark takes from its caller, which is the command line, the library or a test.

import type { Clock } from "../../engines/storage/machine.ts";
import type { Timer } from "../measure/timer.ts";
import type { WarningSink } from "../system/usage.ts";

export interface HostContext extends WarningSink {
  readonly clock: Clock;
  readonly timer: Timer;
}

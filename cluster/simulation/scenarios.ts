// All scenarios. The first one runs by default.

import type { Scenario } from "./scenario.ts";
import { antiEntropy } from "./scenarios/anti-entropy.ts";
import { autoscale } from "./scenarios/autoscale.ts";
import { backupsScenario } from "./scenarios/backups.ts";
import { cap } from "./scenarios/cap.ts";
import { dcOutage } from "./scenarios/dc-outage.ts";
import { defaultScenario } from "./scenarios/default.ts";
import { deletes } from "./scenarios/deletes.ts";
import { everything } from "./scenarios/everything.ts";
import { gossip1000 } from "./scenarios/gossip-1000.ts";
import { hintsScenario } from "./scenarios/hints.ts";
import { lateRetries } from "./scenarios/late-retries.ts";
import { linearizable } from "./scenarios/linearizable.ts";
import { linearizableScale } from "./scenarios/linearizable-scale.ts";
import { lostActorState } from "./scenarios/lost-actor-state.ts";
import { lostUpdates } from "./scenarios/lost-updates.ts";
import { membershipScenario } from "./scenarios/membership.ts";
import { plainQuorum } from "./scenarios/plain-quorum.ts";
import { registerScenario } from "./scenarios/register.ts";
import { restoreScenario } from "./scenarios/restore.ts";
import { rollingRestart } from "./scenarios/rolling-restart.ts";
import { scaleIn, scaleOut } from "./scenarios/scale.ts";
import { siblingExplosion } from "./scenarios/sibling-explosion.ts";
import { corruptionScenario, diskLoss } from "./scenarios/store-losses.ts";

export const SCENARIOS: readonly Scenario[] = [
  defaultScenario,
  everything,
  antiEntropy,
  registerScenario,
  lostActorState,
  cap,
  lostUpdates,
  linearizable,
  linearizableScale,
  plainQuorum,
  siblingExplosion,
  dcOutage,
  rollingRestart,
  scaleOut,
  scaleIn,
  deletes,
  lateRetries,
  diskLoss,
  corruptionScenario,
  restoreScenario,
  backupsScenario,
  hintsScenario,
  autoscale,
  membershipScenario,
  gossip1000,
];

// Prepares a worker process, before it imports anything else.

import module from "node:module";
import { answerToOwnName } from "../../../engines/conformance/own-name.ts";
import { disableReaper } from "../../system/reaper.ts";

export function beginProcess(): void {
  // An engine is started many times, and compiling takes most of that.
  module.enableCompileCache?.();
  answerToOwnName();
  disableReaper();
}

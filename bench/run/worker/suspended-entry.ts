// What the entries of processes that stand still begin with, before they import anything else.

import module from "node:module";
import { answerToOwnName } from "../../../engines/conformance/own-name.ts";

export function beginProcess(): void {
  // An engine is started many times, and compiling takes most of that.
  module.enableCompileCache?.();
  answerToOwnName();
}

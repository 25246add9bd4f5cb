// Lets `--trace` replay a model. addon.ts loads this module with `require`.

import type { ModelReader } from "../../../system/input/trace-source.ts";
import { generateTrace } from "./generate.ts";
import { parseModel } from "./model.ts";

export const readModel: ModelReader = (text) => {
  const model = parseModel(text);
  return {
    size: { operations: model.operations, records: model.keys },
    draw: (size, seed) => generateTrace(model, { ...size, seed }),
  };
};

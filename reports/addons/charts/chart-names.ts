// Names the files of figures by what they show: `write-amplification-by-value-size-fillrandom`.

import { removeBindingMarks } from "../../analysis/bindings.ts";
import { buildComparisonSets, labelResults, listReportSubjects } from "../../analysis/groups.ts";
import { omitComputedRows } from "../../analysis/metrics/computed.ts";
import type { Result } from "../../model/result.ts";
import type { ChartSpec } from "../../page/chart-spec.ts";

/** Well below the usual limit of 255 bytes for a file name. */
const NAME_BYTES_MAX = 120;

/** Returns a different name for each chart, without an extension. */
export function nameCharts(specs: readonly ChartSpec[], result: Result): string[] {
  const measured = [omitComputedRows(result)];
  const sets = buildComparisonSets(measured, listReportSubjects(measured, labelResults([result])));
  const taken = new Set(specs.map(({ id }) => id));
  return specs.map((spec) => {
    const workload = sets.find(({ id }) => spec.id.startsWith(`${id}-`))?.title ?? "";
    const base = toFileName(`${removeBindingMarks(describeChart(spec))} ${workload}`);
    let name = base;
    for (let number = 2; taken.has(name); number++) name = `${base}-${number}`;
    taken.add(name);
    return name;
  });
}

function describeChart(spec: ChartSpec): string {
  if (spec.kind !== "sweep" || spec.choices.length === 0) return spec.title;
  const { options, initial } = spec.choices[0]!;
  const setting = `by ${spec.x}`;
  const hasSetting = spec.title.toLowerCase().includes(setting.toLowerCase());
  return `${options[initial]} ${hasSetting ? "" : setting} ${spec.title}`;
}

/** Dots are replaced too, because older versions of LaTeX take the first for the extension's. */
function toFileName(text: string): string {
  const characters = [...text.toLowerCase().replace(/[^\p{L}\p{N}]+/gu, "-")];
  while (Buffer.byteLength(characters.join("")) > NAME_BYTES_MAX) characters.pop();
  return characters.join("").replace(/^-|-$/g, "") || "chart";
}

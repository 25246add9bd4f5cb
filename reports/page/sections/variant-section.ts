// Renders how the variants of an engine differ from their base: a line for each variant, and one
// chart of all effects.

import { DEFAULT_MARGIN } from "../../analysis/statistics/compare.ts";
import type { Effect, Variant, VariantStudy } from "../../analysis/variants.ts";
import { labelWorkload } from "../../text/names/workload-names.ts";
import { composeVariantAnswer, NOT_RESOLVED, WITHIN_MARGIN } from "../../text/variant-text.ts";
import type { StatedVerdict } from "../../text/verdict-text.ts";
import type { Bar, BarChart } from "../chart-spec.ts";
import { renderChart } from "../charts/chart-markup.ts";
import { renderDetail } from "../html/headline.ts";
import { html, type Markup, renderList } from "../html/markup.ts";

const VERDICT_LABELS = {
  better: "better",
  worse: "worse",
  equivalent: WITHIN_MARGIN,
  inconclusive: NOT_RESOLVED,
};

const CAPTION =
  "A dot is the ratio of a variant to its base, and a line is its interval. " +
  `The shaded band is ${WITHIN_MARGIN} of the base.`;

/** Withholds the ranking of a set. It has fewer comparisons, and could contradict the effects. */
export function deferToEffects(verdict: StatedVerdict): StatedVerdict {
  const text = `The variants are compared with their base above.${verdict.notRanked}`;
  return { ...verdict, places: [], compare: () => undefined, text };
}

/** @param alerts the notes that can change the answer, if this section is the first of the page */
export function renderVariantSection(
  study: VariantStudy,
  alerts?: Markup,
): { readonly markup: Markup; readonly charts: readonly BarChart[] } {
  const { families, basis } = composeVariantAnswer(study);
  const answers = families.map(({ headline, lines }) => {
    return html`<p class="answer">${headline}</p>${renderList(lines, "effects")}`;
  });
  const chart = createEffectsChart(study);
  const charts = chart.bars.length === 0 ? [] : [chart];
  const markup = html`<div class="verdict" id="variants">${answers}
${renderDetail(basis.join(" "))}${alerts}
<h2 class="visually-hidden">Chart of the effects</h2>
${charts.map((each) => renderChart(each, CAPTION))}</div>`;
  return { markup, charts };
}

function createEffectsChart({ families }: VariantStudy): BarChart {
  const variants = families.flatMap((family) => family.variants);
  const bars = variants.flatMap((variant) => {
    // A logarithmic axis has no place for the other ratios.
    const drawable = variant.effects.filter(({ comparison: { ratio } }) => {
      return ratio > 0 && Number.isFinite(ratio);
    });
    return drawable.map((effect) => createEffectBar(variant, effect, variants.length > 1));
  });
  const base = families.length === 1 ? families[0]!.base.name : "the base";
  const subject = variants.length === 1 ? variants[0]!.subject.name : "variant";
  return {
    kind: "bars",
    id: "effects",
    title: "Effects of the variants",
    y: "times",
    axis: `${subject} / ${base}`,
    margin: DEFAULT_MARGIN,
    bars,
  };
}

function createEffectBar({ subject }: Variant, effect: Effect, isNamed: boolean): Bar {
  const { ratio, interval, runs, verdict } = effect.comparison;
  const name = `${labelWorkload(effect.set.title)} ${effect.kind}`;
  const isBounded = interval[0] > 0 && Number.isFinite(interval[1]);
  const [low, high] = isBounded ? interval : [ratio, ratio];
  return {
    label: isNamed ? `${subject.name}: ${name}` : name,
    slot: subject.slot,
    value: ratio,
    ...{ low, high, runs },
    remark: VERDICT_LABELS[verdict],
    ...(verdict !== "better" && verdict !== "worse" && { isFaint: true }),
  };
}

// The headline of a sweep. It summarises the same leaderboards as the report of engines, but says
// at which values of the swept setting each store is ahead if that changes along the sweep.

import { formatSweepValue, getSweepSettingLabel, type Sweep } from "../../analysis/sweeps.ts";
import { findDoubtfulLeads } from "../../analysis/verdict.ts";
import { formatDigits, formatNames, formatNanoseconds, joinWithConjunction } from "../../format.ts";
import { EQUIVALENT } from "../../text/comparison-text.ts";
import { explainWithheldVerdict } from "../../text/left-out-text.ts";
import {
  formatOverallVerdict,
  formatRankingCaveats,
  type StatedVerdict,
  summarizeSetLeads,
} from "../../text/verdict-text.ts";
import { renderHeadline, type Tile } from "../html/headline.ts";
import { html, type Markup } from "../html/markup.ts";
import { buildVerdictLeaderboard, type Lead, type Leaderboard } from "../overview/leaderboard.ts";
import { formatRange, listLeadTiles, readUsableP99 } from "../overview/summary.ts";
import { formatSettingValues } from "./study-charts.ts";

/** The fourth tile says how sure the outcome is. */
const OUTCOME_TILES_MAX = 3;

export function renderSweepHeadline(
  verdicts: readonly StatedVerdict[],
  sweeps: readonly Sweep[],
  alerts?: Markup,
): Markup {
  const doubtful = findDoubtfulLeads(verdicts);
  const boards = verdicts.map((each) => buildVerdictLeaderboard(each, doubtful.includes(each)));
  const tiles = listLeadTiles(boards);
  const isRanked = boards.some(({ lead }) => lead !== undefined);
  const sentence = isRanked
    ? boards.length > 1
      ? summarizeSetLeads(verdicts)
      : boards[0]!.lead!.text
    : undefined;
  const byValue = sweeps.length === 1 ? createOutcomeTiles(boards, sweeps[0]!) : [];
  const isChanging = byValue.length > 1 && byValue.length <= OUTCOME_TILES_MAX;
  const shown = (isChanging ? [...byValue, tiles.at(-1)!] : tiles).map(({ label, value, note }) => {
    return { label, value: formatSettingValues(value), note: note && formatSettingValues(note) };
  });
  const exclusions = new Set(verdicts.map(({ notRanked }) => notRanked));
  const withheld = explainWithheldVerdict(verdicts.flatMap(({ set }) => set.groups));
  if (sentence === undefined && withheld !== undefined) return renderHeadline(withheld, [], alerts);
  const detail =
    sentence === undefined
      ? formatOverallVerdict(verdicts)
      : [formatRankingCaveats(verdicts), ...exclusions].join("").trim();
  const headline = formatSettingValues(sentence ?? describeSweeps(sweeps));
  return html`${renderHeadline(headline, shown, alerts)}
${detail && html`<p class="detail">${formatSettingValues(detail)}</p>`}`;
}

/** Without a ranking, the headline can only say what the charts show. */
function describeSweeps(sweeps: readonly Sweep[]): string {
  const settings = new Set(sweeps.map(({ setting }) => getSweepSettingLabel(setting)));
  return `Throughput and latency by ${joinWithConjunction([...settings])}; no store is ranked.`;
}

/** Returns a tile per outcome, or none unless each leaderboard is of one value of the setting. */
function createOutcomeTiles(boards: readonly Leaderboard[], { setting, lines }: Sweep): Tile[] {
  const points = lines.flatMap((line) => line.points);
  const placed = boards.flatMap(({ set, lead }) => {
    const rows = new Set(set!.groups.flatMap((group) => group.rows));
    const own = points.filter((point) => point.rows.some((row) => rows.has(row)));
    const values = [...new Set(own.map(({ x }) => x))];
    return values.length === 1 && lead !== undefined ? [{ x: values[0]!, lead }] : [];
  });
  if (new Set(placed.map(({ x }) => x)).size < boards.length) return [];
  placed.sort((a, b) => a.x - b.x);
  return [...Map.groupBy(placed, ({ lead }) => nameOutcome(lead))].map(([value, same]) => {
    const values = joinWithConjunction(same.map(({ x }) => formatSweepValue(setting, x)));
    const note = describeLeads(same.map(({ lead }) => lead));
    return { label: `With ${getSweepSettingLabel(setting)} ${values}`, value, note };
  });
}

function nameOutcome({ outcome, leader, peers }: Lead): string {
  if (outcome !== "tie") return `${leader.label} ${outcome === "win" ? "wins" : "was ahead"}`;
  return `${formatNames([leader, ...peers].map(({ label }) => label).sort())} tie`;
}

/** @param leads leads with the same outcome and leader */
function describeLeads(leads: readonly Lead[]): string {
  const { outcome } = leads[0]!;
  if (outcome === "tie") return EQUIVALENT;
  const ratios = leads.flatMap(({ margin }) => margin?.ratio ?? []);
  const latencies = leads.flatMap(({ leader }) => readUsableP99(leader) ?? []);
  const margin = `by ${formatRange(ratios, (ratio) => `${formatDigits(ratio)}×`)}`;
  const doubt = outcome === "win" ? "" : ", too close to call";
  return `${margin}${doubt}; p99 ${formatRange(latencies, formatNanoseconds)}`;
}

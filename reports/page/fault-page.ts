// Renders the report of `engines --suite faults`. Each fault has a table, a description, and the
// consequence for a user if an engine mishandles the fault.

import { formatCount, formatInstant } from "../format.ts";
import {
  countIncorrectOutcomes,
  type FaultResult,
  type FaultRow,
  INCORRECT_OUTCOMES,
} from "../model/commands/fault-result.ts";
import { FAULT_NAMES, FAULTS } from "../model/fault-kinds.ts";
import {
  COLUMN_TITLES,
  describeFaultVerdict,
  FAULT_COLUMNS,
  formatFaultCell,
  listFaultNotes,
} from "../text/fault-text.ts";
import { html, type Markup, renderList } from "./html/markup.ts";
import { renderTable } from "./html/table.ts";
import { renderHtmlPage, renderPageHeader } from "./page.ts";

const OUTCOMES_LEGEND = html`<p class="legend-text">Detected: the engine reported an error, or the
store did not open. Recovered: all data was intact. Prefix: the last writes were lost from the file
that was being written when the process ended, where no engine can distinguish damage from an
unfinished write. All other columns should be 0: they count wrong results, crashes and hangs.</p>`;

export function renderFaultPage(result: FaultResult): string {
  const { title, startedAt, rows, environment, seed } = result;
  const meta = `${formatInstant(startedAt)} · ${environment.platform} · seed ${seed}`;
  const body = html`<main>${renderPageHeader(title, meta)}
<section id="answer"><h2>Which engines detect corruption</h2>
<p class="answer">${describeFaultVerdict(rows)}</p>
${renderSummaryTable(rows)}${OUTCOMES_LEGEND}${renderList(listFaultNotes(result))}</section>
${FAULT_NAMES.map((fault) => renderFaultSection(fault, rows))}</main>`;
  return renderHtmlPage(title, body, []);
}

/** Renders the number of cases with an incorrect outcome for each engine and fault. */
function renderSummaryTable(rows: readonly FaultRow[]): Markup {
  const engines = [...new Set(rows.map(({ engine }) => engine))];
  const faults = FAULT_NAMES.filter((fault) => rows.some((row) => row.fault === fault));
  const cell = (engine: string, fault: string) => {
    const row = rows.find((candidate) => candidate.engine === engine && candidate.fault === fault);
    if (row === undefined || row.cases === 0) return { text: "not tried", class: "t" };
    const incorrect = countIncorrectOutcomes(row);
    const count = incorrect === 0 ? "0" : html`<b>${formatCount(incorrect)}</b>`;
    return html`${count}<small class="range">of ${formatCount(row.cases)}</small>`;
  };
  const lines = engines.map((engine) => [engine, ...faults.map((fault) => cell(engine, fault))]);
  return renderTable({ class: "quorums", head: ["Incorrect outcomes", ...faults], rows: lines });
}

function renderFaultSection(fault: (typeof FAULT_NAMES)[number], all: readonly FaultRow[]): Markup {
  const rows = all.filter((row) => row.fault === fault);
  if (rows.length === 0) return html``;
  const { what, meaning } = FAULTS[fault];
  const head = ["Engine", ...FAULT_COLUMNS.map((name) => COLUMN_TITLES[name])];
  const isIncorrectOutcome = (name: string) =>
    (INCORRECT_OUTCOMES as readonly string[]).includes(name);
  const lines = rows.map((row) => {
    const cells = FAULT_COLUMNS.map((name) => {
      const text = formatFaultCell(row, name);
      return isIncorrectOutcome(name) && row[name] > 0 ? html`<b>${text}</b>` : text;
    });
    const { engine, engineVersion, durability } = row;
    return [html`${engine} <small>${engineVersion}, ${durability}</small>`, ...cells];
  });
  const examples = rows.flatMap(({ engine, example }) => {
    if (example === undefined) return [];
    return html`${engine}: ${example.what}<br><code>${example.command}</code>`;
  });
  return html`<section><h2>${fault}</h2><p>${what} Risk if mishandled: ${meaning}</p>
${renderTable({ class: "quorums", head, rows: lines })}
${renderList(examples)}</section>`;
}

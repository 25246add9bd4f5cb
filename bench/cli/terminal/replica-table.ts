// Lays out the output of `get --replicas`: a row for each version on each node, and the notes.

import {
  CLOCK_TITLES,
  formatRole,
  type KeyReport,
  type ReplicaReport,
} from "../../../cluster/inspection/key-report.ts";
import { formatBytes, formatPercent } from "../../../reports/format.ts";
import { escapeControlCharacters, toSingleLine } from "../../../reports/text/layout/plain-text.ts";
import type { Span, TextLine } from "../../../reports/text/layout/table.ts";
import { wrapText } from "../../../reports/text/layout/wrap.ts";

const GAP = "  ";
const STATE_COLUMN = 3;
const CLOCK_WIDTH = 18;
const VALUE_WIDTH_MIN = 16;
const KEY_WIDTH = 30;

export function formatReplicaTable(report: KeyReport, width: number): TextLine[] {
  const { key, keyspace, conflicts, quorum, position, replicas, standIns, notes } = report;
  const head = ["node", "dc", "role", "state", ...CLOCK_TITLES[conflicts]];
  const rows = [...replicas, ...standIns].flatMap((it) => listRows(it, report));
  const widths = head.map((title, i) =>
    Math.max(title.length, ...rows.map(({ cells }) => cells[i]!.length)),
  );
  const pad = (cells: readonly string[]) => cells.map((cell, i) => cell.padEnd(widths[i]!) + GAP);
  const valueWidth = Math.max(VALUE_WIDTH_MIN, width - pad(head).join("").length);
  const lines = rows.map(({ cells, remark, value }): Span[] => {
    const texts = [...pad(cells), value === undefined ? remark : quote(value, valueWidth)];
    const last = texts.findLastIndex((text) => text.trim() !== "");
    const stateStyle = cells[STATE_COLUMN] === "current" ? "green" : "yellow";
    return texts.slice(0, last + 1).map((text, i) => ({
      text: i === last ? text.trimEnd() : text,
      style: i === STATE_COLUMN ? stateStyle : undefined,
    }));
  });
  const place = `keyspace ${keyspace} (${conflicts}, ${quorum}), at ${formatPercent(position)}`;
  return [
    `${quote(key, KEY_WIDTH)} in ${place} of the ring`,
    "",
    [{ text: `${pad(head).join("")}value`, style: "bold" }],
    ...lines,
    "",
    ...notes.flatMap((note) => wrapText(note, width, GAP)),
  ];
}

function listRows(replica: ReplicaReport, { notCompared }: KeyReport) {
  const { node, dataCentre, state, versions } = replica;
  const labels = [node, dataCentre, formatRole(replica), state].map(toSingleLine);
  const clockLines = wrapText(replica.clock, CLOCK_WIDTH);
  const isEmpty = versions.length === 0 && !notCompared.includes(node);
  return Array.from({ length: Math.max(clockLines.length, versions.length) }, (_, i) => {
    const { clock = "", isTombstone = false, value } = versions[i] ?? {};
    const cells = [...labels.map((label) => (i === 0 ? label : "")), clockLines[i] ?? "", clock];
    return { cells, value, remark: isTombstone ? "(deleted)" : isEmpty ? "(none)" : "" };
  });
}

/** Quotes text on one line. Text that exceeds the width is cut, and followed by its size. */
function quote(text: string, width: number): string {
  const escapeText = (part: string): string => escapeControlCharacters(JSON.stringify(part));
  if (text.length <= width && escapeText(text).length <= width) return escapeText(text);
  const suffix = `... ${formatBytes(Buffer.byteLength(text))}`;
  const kept = Array.from(text.slice(0, width));
  while (kept.length > 0 && escapeText(kept.join("")).length + suffix.length > width) kept.pop();
  return escapeText(kept.join("")) + suffix;
}

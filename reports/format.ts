// Formats values for display: three significant digits and a unit. All functions are pure, and an
// absent value is shown as a dash, never as 0.

/** Text for an absent value. */
export const ABSENT = "–";

const THIN_SPACE = "\u202f";

/** 1234567 -> `1,234,567`. Rounds to an integer. */
export function formatCount(value: number | undefined): string {
  if (value === undefined || !Number.isFinite(value)) return ABSENT;
  const digits = Math.round(Math.abs(value)).toString();
  const grouped = digits.replace(/\B(?=(\d{3})+$)/g, ",");
  return value < 0 && digits !== "0" ? `-${grouped}` : grouped;
}

/** Three significant digits, two below 0.1: 1234, 123, 12.3, 1.23, 0.12, 0.012. */
export function formatDigits(value: number): string {
  if (!Number.isFinite(value)) return ABSENT;
  const size = Math.abs(value);
  if (size === 0) return "0";
  if (size >= 99.95) return value.toFixed(0);
  if (size >= 9.995) return value.toFixed(1);
  if (size >= 0.0995) return value.toFixed(2);
  if (size >= 0.00995) return value.toFixed(3);
  return Number(value.toPrecision(2)).toString();
}

interface UnitStep {
  readonly from: number;
  readonly unit: string;
}

const RATE_STEPS: readonly UnitStep[] = [
  { from: 1e9, unit: "G" },
  { from: 1e6, unit: "M" },
  { from: 1e3, unit: "k" },
  { from: 1, unit: "" },
];

const TIME_STEPS: readonly UnitStep[] = [
  { from: 1e9, unit: "s" },
  { from: 1e6, unit: "ms" },
  { from: 1e3, unit: "µs" },
  { from: 1, unit: "ns" },
];

const BYTE_STEPS: readonly UnitStep[] = [
  { from: 1024 ** 4, unit: "TiB" },
  { from: 1024 ** 3, unit: "GiB" },
  { from: 1024 ** 2, unit: "MiB" },
  { from: 1024, unit: "KiB" },
  { from: 1, unit: "B" },
];

function formatWithUnit(value: number, steps: readonly UnitStep[]): string {
  const size = Math.abs(value);
  // 999.6 would print as 1000 of this unit, so it becomes 1.00 of the next.
  const step = steps.find((each) => size >= each.from * 0.9995) ?? steps[steps.length - 1]!;
  return `${formatDigits(value / step.from)}${step.unit === "" ? "" : THIN_SPACE + step.unit}`;
}

/** Operations per second, without "per second": 1230000 -> `1.23 M`. */
export function formatRate(opsPerSec: number | undefined): string {
  if (opsPerSec === undefined || !Number.isFinite(opsPerSec)) return ABSENT;
  return formatWithUnit(opsPerSec, RATE_STEPS);
}

/** Nanoseconds in the largest unit that gives a value of at least 1: 4500 -> `4.50 µs`. */
export function formatNanoseconds(ns: number | undefined): string {
  if (ns === undefined || !Number.isFinite(ns)) return ABSENT;
  return formatWithUnit(ns, TIME_STEPS);
}

/** Bytes in binary units: 1048576 -> `1.00 MiB`. */
export function formatBytes(bytes: number | undefined): string {
  if (bytes === undefined || !Number.isFinite(bytes)) return ABSENT;
  if (Math.abs(bytes) < 1023.5) return `${Math.round(bytes)}${THIN_SPACE}B`;
  return formatWithUnit(bytes, BYTE_STEPS);
}

export function describePendingCompaction(bytes: number): string {
  return `${formatBytes(bytes)} of compaction pending`;
}

/** Milliseconds as `850 ms`, `12.3 s`, `3 min 20 s`, `2 h 5 min`. */
export function formatDuration(ms: number | undefined): string {
  if (ms === undefined || !Number.isFinite(ms)) return ABSENT;
  if (ms < 59_950) return formatNanoseconds(ms * 1e6);
  const seconds = Math.round(ms / 1000);
  if (seconds < 3600) {
    return `${Math.floor(seconds / 60)}${THIN_SPACE}min ${seconds % 60}${THIN_SPACE}s`;
  }
  const minutes = Math.round(seconds / 60);
  return `${Math.floor(minutes / 60)}${THIN_SPACE}h ${minutes % 60}${THIN_SPACE}min`;
}

/** Formats an estimate in coarse steps, and never as zero: `5 s`, `45 s`, `4 min`, `2.5 h`. */
export function formatRoughly(ms: number): string {
  if (!Number.isFinite(ms)) return ABSENT;
  const seconds = 5 * Math.max(1, Math.ceil(ms / 5000));
  if (seconds <= 90) return `${seconds}${THIN_SPACE}s`;
  // Below five minutes, whole ones could be off by a quarter.
  const minutes = seconds < 270 ? Math.round(seconds / 30) / 2 : Math.round(seconds / 60);
  if (minutes <= 90) return `${minutes}${THIN_SPACE}min`;
  return `${(minutes / 60).toFixed(1)}${THIN_SPACE}h`;
}

/** `2026-01-31T12:00:00.000Z` -> `2026-01-31 12:00:00 UTC`; other texts are returned unchanged. */
export function formatInstant(iso: string): string {
  const match = /^(\d{4}-\d\d-\d\d)T(\d\d:\d\d:\d\d)(?:\.\d+)?Z$/.exec(iso);
  return match ? `${match[1]} ${match[2]} UTC` : iso;
}

/** A ratio of two values: 2.13 -> `2.13 times`. */
export function formatTimes(ratio: number): string {
  return `${formatDigits(ratio)} times`;
}

/** Quotes a command so that a POSIX shell parses it into the same arguments. */
export function formatCommand(command: readonly string[]): string {
  return command.map(quoteShellArg).join(" ");
}

export function quoteShellArg(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

const NAMES_MAX = 4;

/** Returns `a, b and c`, or for a long list `a, b, c, d and 12 more`. */
export function formatNames(names: readonly string[]): string {
  const more = names.length - NAMES_MAX;
  const parts = more > 1 ? [...names.slice(0, NAMES_MAX), `${formatCount(more)} more`] : names;
  return joinWithConjunction(parts);
}

/** Formats a fraction as a percentage. Shows 0 % or 100 % only for exactly those values. */
export function formatPercent(fraction: number): string {
  const text = (100 * fraction).toFixed(2);
  if (fraction > 0 && text === "0.00") return "<0.01 %";
  if (fraction < 1 && text === "100.00") return ">99.99 %";
  return `${text.replace(/\.00$/, "")} %`;
}

/** Formats a measured fraction, such as that of stale reads, to three digits: `12.3 %`. */
export function formatSharePercent(fraction: number): string {
  return `${formatDigits(100 * fraction)} %`;
}

/** Formats a count with a noun whose plural ends in "s": `1 run`, `2,000 runs`. */
export function formatCountWithNoun(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? "" : "s"}`;
}

/** Lists names up to a maximum, and counts the rest: `a, b, and 12 more`. */
export function formatFirstNames(names: readonly string[], max = 20): string {
  const rest = names.length > max ? [`and ${formatCount(names.length - max)} more`] : [];
  return [...names.slice(0, max), ...rest].join(", ");
}

export function joinWithConjunction(
  names: readonly string[],
  conjunction: "and" | "or" = "and",
): string {
  return names.length < 2
    ? names.join("")
    : `${names.slice(0, -1).join(", ")} ${conjunction} ${names.at(-1)}`;
}

/** Returns `3 to 12`, or `3` if all values are equal. */
export function formatCountRange(values: readonly number[]): string {
  return [...new Set([Math.min(...values), Math.max(...values)])].join(" to ");
}

/** Formats the memory of an engine, which is a difference of two processes and not exact. */
export function formatMemory(bytes: number | undefined): string {
  return bytes !== undefined && bytes < 2 ** 20 ? "<1\u202fMiB" : formatBytes(bytes);
}

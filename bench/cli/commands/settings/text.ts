// Formats the settings and profiles of an engine, for `ringbench settings` and
// docs/reference/settings.md.

import type { EngineProfile } from "../../../../engines/engine.ts";
import { getSettingDefault } from "../../../../engines/options.ts";
import type { SettingSpec } from "../../../../engines/setting-specs.ts";
import { formatCount } from "../../../../reports/format.ts";

const UNITS = ["B", "KiB", "MiB", "GiB", "TiB"];

/**
 * Formats a size exactly, in the largest unit that divides it, so that it can be passed back as a
 * flag.
 */
export function formatSettingValue(name: string, value: boolean | number | string): string {
  if (typeof value !== "number") return `\`${value}\``;
  if (!Number.isInteger(value)) return String(value);
  if (!name.endsWith("Bytes") || value === 0) return formatCount(value);
  const power = UNITS.findLastIndex((_, i) => value % 1024 ** i === 0);
  return `${formatCount(value / 1024 ** power)} ${UNITS[power]}`;
}

/** Formats the default for the declaration's cache size, and how it derives from other values. */
export function formatSettingDefault(name: string, spec: SettingSpec): string {
  if (getSettingDefault(spec) === "") return spec.defaultText ?? "none";
  const value = formatSettingValue(name, getSettingDefault(spec));
  const { defaultText = value } = spec;
  return defaultText.split(";")[0] === value ? defaultText : `${value} (${defaultText})`;
}

/** Formats the allowed values. Returns "" for a boolean or module setting without a range note. */
export function formatSettingRange(name: string, spec: SettingSpec): string {
  const text = (value: number | string) => formatSettingValue(name, value);
  const parts = [
    ...(spec.kind === "integer" ? [`${text(spec.min)} to ${text(spec.max)}`] : []),
    ...(spec.kind === "choice" ? [spec.values.map(text).join(" or ")] : []),
    ...(spec.rangeNote ? [spec.rangeNote] : []),
  ];
  return parts.join("; ");
}

/** Formats each setting as a command-line argument, such as `blockBytes=16KiB`. */
export function formatProfileArgs({ settings }: EngineProfile): string[] {
  return Object.entries(settings).map(([name, value]) => {
    if (typeof value !== "number") return `${name}=${value}`;
    return `${name}=${formatSettingValue(name, value).replaceAll(/[ ,]/g, "")}`;
  });
}

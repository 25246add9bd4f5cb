// Formats CSV that is safe to open in a spreadsheet. All CSV files of ringbench are written here.

import { stringify } from "csv-stringify/sync";

export function formatCsv(records: readonly (readonly unknown[])[]): string {
  const cast = { string: guardFormula, boolean: (value: boolean) => String(value) };
  return stringify(records as unknown[][], { cast });
}

/**
 * Guards against CSV injection. Spreadsheets evaluate a cell that starts like a formula, and text
 * such as an engine's name is untrusted, so such text is prefixed with an apostrophe. In locales
 * with a decimal comma, a semicolon, tab or line break inside the text also starts a new cell.
 * Numbers are not changed.
 */
function guardFormula(text: string): string {
  const prefixed = /^[\t\r\n]/.test(text) ? `'${text}` : text;
  return prefixed.replace(/(^|[;\t\r\n])(?=[=+\-@\uff1d\uff0b\uff0d\uff20])/g, "$1'");
}

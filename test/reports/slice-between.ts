// Cuts a part out of a page or of another text. A plain `slice` between the results of `indexOf` is
// empty if a marker is missing or has moved, and any assertion of absence would then pass.

/**
 * Returns the text from the first `start`, inclusive, to the next `end`, exclusive. Throws if a
 * marker is missing, or if only white space lies between them.
 *
 * @param start "" for the beginning of the text
 * @param end by default, the part reaches to the end of the text
 */
export function sliceBetween(text: string, start: string, end?: string): string {
  const from = text.indexOf(start);
  if (from < 0) throw new Error(`the marker ${start} is missing`);
  const contentFrom = from + start.length;
  const to = end === undefined ? text.length : text.indexOf(end, contentFrom);
  if (to < 0) throw new Error(`the marker ${end} is missing after ${start || "the beginning"}`);
  if (text.slice(contentFrom, to).trim() === "") {
    throw new Error(`nothing lies between ${start || "the beginning"} and ${end ?? "the end"}`);
  }
  return text.slice(from, to);
}

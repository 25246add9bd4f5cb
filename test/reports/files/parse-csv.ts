// Reads CSV independently of the code that writes it.

/** Implements enough of RFC 4180 to read back the files that ringbench writes. */
export function parseCsv(text: string): Record<string, string>[] {
  const rows: string[][] = [[]];
  const cell = /("(?:[^"]|"")*"|[^,\n]*)(,|\n|$)/gy;
  for (;;) {
    const match = cell.exec(text);
    if (match === null || match[0] === "") break;
    rows.at(-1)!.push(match[1]!.replace(/^"(.*)"$/s, "$1").replaceAll('""', '"'));
    if (match[2] === "\n") rows.push([]);
  }
  const [header, ...lines] = rows.filter((row) => row.length > 0);
  return lines.map((line) => Object.fromEntries(header!.map((name, i) => [name, line[i]!])));
}

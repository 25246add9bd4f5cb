// The contents of the stores that earlier releases wrote: the value of each key, or undefined for a
// deleted key.

export function getExpectedRecords(): Map<string, string | undefined> {
  const records = new Map<string, string | undefined>();
  for (let i = 0; i < 200; i++) {
    const value = i % 9 === 4 ? undefined : `${i} `.repeat(i === 50 ? 2000 : (i % 13) + 1);
    records.set(`key${String(i * 7919).padStart(8, "0")}`, value);
  }
  return records;
}

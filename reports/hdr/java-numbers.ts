// Prints numbers exactly as Java does, since YCSB's output and the text formats of HdrHistogram
// come from Java.

/**
 * Formats a number like Java's `Double.toString` since JDK 19 (Raffaello Giulietti's algorithm):
 * the shortest decimal that rounds to the value, with at least one digit on each side of the point,
 * and the closest of all decimals of that length. It is plain from 1e-3 (inclusive) to 1e7
 * (exclusive), else `d.dddE±n`. Earlier releases print an extra digit for a few values
 * (JDK-4511638), which is not reproduced here.
 */
export function formatJavaDouble(value: number): string {
  if (!Number.isFinite(value)) return String(value);
  if (value === 0) return Object.is(value, -0) ? "-0.0" : "0.0";
  const size = Math.abs(value);
  if (size >= 1e-3 && size < 1e7) return Number.isInteger(value) ? `${value}.0` : String(value);
  // Java writes at least two digits and picks the closest such decimal: 4.9E-324, not 5.0E-324.
  const shortest = value.toExponential();
  return (shortest.includes(".") ? shortest : value.toExponential(1)).replace(/e\+?/, "E");
}

/** By the number of fraction digits. Creating a format takes far longer than using it. */
const fixedFormats = new Map<number, Intl.NumberFormat>();

/**
 * Formats a number as Java's `%.3f` does: the shortest decimal that stands for the double, rounded
 * half up, with `fractionDigits` digits (from 0) after the point: "-1.50", "Infinity", "NaN".
 * `toFixed` rounds the exact binary value instead: it prints 1.005 as 1.00, Java as 1.01.
 */
export function formatFixed(value: number, fractionDigits: number): string {
  if (!Number.isFinite(value)) return String(value);
  // Fast path: a decimal of up to 15 digits that round-trips is unique, so no rounding took place
  // and the rounding rule does not matter.
  const text = value.toFixed(fractionDigits);
  if (value > 0 && value < 1e15 && text.length <= 15 && Number(text) === value) return text;
  const format = fixedFormats.getOrInsertComputed(fractionDigits, (digits) => {
    const options = { minimumFractionDigits: digits, maximumFractionDigits: digits };
    return new Intl.NumberFormat("en-US", { ...options, useGrouping: false });
  });
  // Given as a text, the shortest decimal is rounded, and not the binary value.
  return format.format(`${value}`);
}

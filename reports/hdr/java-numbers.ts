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
  if (Number.isNaN(value)) return "NaN";
  if (!Number.isFinite(value)) return value > 0 ? "Infinity" : "-Infinity";
  if (value === 0) return Object.is(value, -0) ? "-0.0" : "0.0";
  const sign = value < 0 ? "-" : "";
  const { digits, exponent } = findShortestDigits(Math.abs(value));
  if (exponent >= -3 && exponent < 7) return sign + formatPlain(digits, exponent);
  return `${sign}${digits[0]}.${digits.slice(1)}E${exponent}`;
}

interface Digits {
  /** At least two decimal digits; the first is not 0, and the point follows it. */
  readonly digits: string;
  /** Power of ten of the first digit. */
  readonly exponent: number;
}

function findShortestDigits(value: number): Digits {
  const shortest = parseExponential(value.toExponential());
  if (shortest.digits.length > 1) return shortest;
  // Java writes at least two digits and picks the closest such decimal: 4.9E-324, not 5.0E-324.
  const twoDigits = parseExponential(value.toExponential(1));
  const text = `${twoDigits.digits[0]}.${twoDigits.digits[1]}e${twoDigits.exponent}`;
  return Number(text) === value ? twoDigits : { ...shortest, digits: `${shortest.digits}0` };
}

function parseExponential(text: string): Digits {
  const [mantissa = "0", exponent = "0"] = text.split("e");
  return { digits: mantissa.replace(".", ""), exponent: Number(exponent) };
}

function formatPlain(digits: string, exponent: number): string {
  if (exponent < 0) {
    const trimmed = digits.replace(/0+$/, "");
    return `0.${"0".repeat(-exponent - 1)}${trimmed}`;
  }
  const integerPart = digits.slice(0, exponent + 1).padEnd(exponent + 1, "0");
  const fraction = digits.slice(exponent + 1).replace(/0+$/, "");
  return `${integerPart}.${fraction === "" ? "0" : fraction}`;
}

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
  const [mantissa, exponent] = Math.abs(value).toExponential().split("e");
  const digits = mantissa!.replace(".", "");
  // The value is 0.digits * 10^point. The first `kept` digits are printed.
  const point = Number(exponent) + 1;
  const kept = point + fractionDigits;
  let decimals = kept <= 0 ? "0" : digits.slice(0, kept).padEnd(kept, "0");
  if (kept >= 0 && (digits[kept] ?? "0") >= "5") decimals = increment(decimals);
  const padded = decimals.padStart(fractionDigits + 1, "0");
  const integerPart = padded.slice(0, padded.length - fractionDigits);
  const fraction = fractionDigits === 0 ? "" : `.${padded.slice(-fractionDigits)}`;
  return `${value < 0 || Object.is(value, -0) ? "-" : ""}${integerPart}${fraction}`;
}

function increment(decimals: string): string {
  const head = decimals.replace(/9*$/, "");
  const nines = decimals.length - head.length;
  const last = head === "" ? "1" : head.slice(0, -1) + String(Number(head.at(-1)) + 1);
  return last + "0".repeat(nines);
}

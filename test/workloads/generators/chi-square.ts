// Pearson's chi-square test, for comparing generators with their exact distributions.

/**
 * Returns the p-value of the hypothesis that `counts` were drawn with the given probabilities.
 * Cells with an expected count below 5 are pooled. Returns 0 if a cell of probability 0 has a
 * count.
 */
export function computeChiSquarePValue(
  counts: readonly number[],
  probabilities: readonly number[],
): number {
  const total = counts.reduce((sum, count) => sum + count, 0);
  let statistic = 0;
  let cells = 0;
  let rareExpected = 0;
  let rareCount = 0;
  for (let i = 0; i < Math.max(counts.length, probabilities.length); i++) {
    const expected = (probabilities[i] ?? 0) * total;
    const count = counts[i] ?? 0;
    if (expected === 0 && count > 0) return 0;
    if (expected < 5) {
      rareExpected += expected;
      rareCount += count;
    } else {
      statistic += (count - expected) ** 2 / expected;
      cells++;
    }
  }
  if (rareExpected > 0) {
    statistic += (rareCount - rareExpected) ** 2 / rareExpected;
    cells++;
  }
  return computeUpperTail(statistic, cells - 1);
}

/** Returns P(X > x) for a chi-square variable X, by the Wilson-Hilferty approximation. */
function computeUpperTail(x: number, degrees: number): number {
  const variance = 2 / (9 * degrees);
  const z = (Math.cbrt(x / degrees) - (1 - variance)) / Math.sqrt(variance);
  return computeNormalUpperTail(z);
}

/** Returns P(Z > z) for a standard normal Z: a series near 0, else a continued fraction. */
function computeNormalUpperTail(z: number): number {
  if (z < 0) return 1 - computeNormalUpperTail(-z);
  if (z < 1.5) {
    let term = z;
    let sum = z;
    for (let k = 1; k < 60; k++) {
      term *= -(z * z) / (2 * k);
      sum += term / (2 * k + 1);
    }
    return 0.5 - sum / Math.sqrt(2 * Math.PI);
  }
  let fraction = z;
  for (let k = 60; k >= 1; k--) fraction = z + k / fraction;
  return Math.exp((-z * z) / 2) / (fraction * Math.sqrt(2 * Math.PI));
}

// Confidence intervals for a measured proportion and for a percentile.

/** Quantile of the normal distribution for a two-sided 95 % interval. */
const Z = 1.959964;

/**
 * Wilson's interval for `count` in `total`: E. B. Wilson, "Probable Inference, the Law of
 * Succession, and Statistical Inference", JASA 22 (1927). It is [0, 1] when `total` is 0.
 *
 * @param z quantile of the normal distribution; the default is for 95 %
 */
export function computeWilsonInterval(count: number, total: number, z = Z): [number, number] {
  if (total === 0) return [0, 1];
  const proportion = count / total;
  const zSquared = z * z;
  const centre = proportion + zSquared / (2 * total);
  const halfWidth = z * Math.sqrt((proportion * (1 - proportion) + zSquared / (4 * total)) / total);
  const scale = 1 + zSquared / total;
  // Avoids rounding errors at 0 and 1.
  const low = count === 0 ? 0 : (centre - halfWidth) / scale;
  return [low, count === total ? 1 : (centre + halfWidth) / scale];
}

/**
 * Returns the two percentiles of a sample of `total` values that bracket the true value at
 * `percentile` with 95 % confidence. The number of samples below the true value is binomially
 * distributed, so Wilson's interval applies.
 */
export function computePercentileRange(percentile: number, total: number): [number, number] {
  const [low, high] = computeWilsonInterval((percentile / 100) * total, total);
  return [100 * low, 100 * high];
}

/**
 * Logarithms with bit-identical results on every JavaScript engine. The precision of `Math.log` depends on the engine,
 * so a timeout computed with it could differ between Node.js, a browser and a replay. These functions use only the four
 * basic arithmetic operations, which are correctly rounded everywhere.
 */

/** The high part of ln 2. It has few enough bits that multiplying it by an exponent is exact (fdlibm, e_log.c). */
const LN2_HIGH = 0.6931471803691238
const LN2_LOW = 1.9082149292705877e-10
/** The high part of log10(2) (fdlibm, e_log10.c). */
const LOG10_2_HIGH = 0.30102999566361177
const LOG10_2_LOW = 3.694239077158931e-13

/** 1 / ln 10, which converts a natural logarithm to base 10. */
export const LOG10_E = 0.4342944819032518

/**
 * Returns the natural logarithm of `x`, accurate to 1 unit in the last place. Returns NaN unless `x` is positive and
 * finite.
 */
export function ln(x: number): number {
  const exponent = exponentOf(x)
  return lnNearOne(scaleDown(x, exponent), exponent)
}

/** Returns ln(1 + x), keeping full precision for small x. */
export function ln1p(x: number): number {
  const sum = 1 + x
  // Compensates for the rounding error in the sum (Kahan, in the HP-15C Advanced Functions Handbook).
  return sum === 1 ? x : (ln(sum) * x) / (sum - 1)
}

/**
 * Returns the base-10 logarithm. Exact for powers of ten up to 10^22, and otherwise accurate to 2 units in the last
 * place.
 */
export function log10(x: number): number {
  const power = exactPowerOfTen(x)
  if (power >= 0) return power
  const exponent = exponentOf(x)
  const fraction = LOG10_E * lnNearOne(scaleDown(x, exponent), 0)
  return exponent * LOG10_2_LOW + fraction + exponent * LOG10_2_HIGH
}

/** Returns ceil(log10(x)) for an integer x ≥ 1. Uses comparisons, so rounding cannot affect the result. */
export function ceilLog10(x: number): number {
  let power = 1
  let exponent = 0
  while (power < x) {
    power *= 10
    exponent++
  }
  return exponent
}

/** Returns ceil(log2(x)) for an integer x ≥ 1. */
export function ceilLog2(x: number): number {
  let power = 1
  let exponent = 0
  while (power < x) {
    power *= 2
    exponent++
  }
  return exponent
}

/** Returns n if x is 10^n and n is at most 22. Otherwise returns -1. Higher powers of ten are not exact in a double. */
function exactPowerOfTen(x: number): number {
  let power = 1
  for (let exponent = 0; exponent <= 22 && power <= x; exponent++) {
    if (power === x) return exponent
    power *= 10
  }
  return -1
}

/** Returns the k for which x / 2^k lies between √½ and √2, or NaN if x is not positive and finite. */
function exponentOf(x: number): number {
  if (!(x > 0) || x === Number.POSITIVE_INFINITY) return Number.NaN
  let mantissa = x
  let exponent = 0
  for (; mantissa >= 1.4142135623730951; exponent++) mantissa /= 2
  for (; mantissa < 0.7071067811865476; exponent--) mantissa *= 2
  return exponent
}

/** Returns x / 2^exponent exactly. */
function scaleDown(x: number, exponent: number): number {
  let scaled = x
  for (let left = exponent; left > 0; left--) scaled /= 2
  for (let left = exponent; left < 0; left++) scaled *= 2
  return scaled
}

/**
 * Returns ln(x · 2^exponent) for x near 1, using fdlibm's minimax polynomial (Sun Microsystems, 1993; freely usable).
 */
function lnNearOne(x: number, exponent: number): number {
  const f = x - 1
  const s = f / (2 + f)
  const z = s * s
  const w = z * z
  const even = w * (0.3999999999940942 + w * (0.22222198432149784 + w * 0.15313837699209373))
  const odd = z * (0.6666666666666735 + w * (0.2857142874366239 + w * (0.1818357216161805 + w * 0.14798198605116586)))
  const half = 0.5 * f * f
  return exponent * LN2_HIGH - (half - (s * (half + even + odd) + exponent * LN2_LOW) - f)
}

import { inverse, multiply } from './field.ts'

/** Coefficients in the field, that of x^0 first; the last is not 0, and there is none if it is the polynomial 0. */
export type Polynomial = readonly number[]

const X: Polynomial = [0, 1]
/** Squarings after which every element of the field is itself again. */
const BITS = 32

/**
 * The roots of a polynomial, if it is a product of different factors x + r; else undefined. By traces (Berlekamp,
 * "Factoring Polynomials Over Large Finite Fields", 1970): the trace of b·r is 0 for half of all r, so the greatest common
 * divisor with it divides the polynomial in two, and for any two roots some b of a basis does.
 * @param polynomial whose last coefficient is 1
 */
export function rootsOf(polynomial: Polynomial): number[] | undefined {
  if (polynomial.length <= 2) return polynomial.slice(0, -1)
  const conjugates = [X]
  for (let i = 0; i < BITS; i++) conjugates.push(squared(conjugates[i] as Polynomial, polynomial))
  if (sum(conjugates.pop() as Polynomial, X).length > 0) return undefined // x^(2^32) - x has all elements as roots
  return split(polynomial, conjugates, 0)
}

/**
 * @param conjugates of x, modulo the polynomial
 * @param from the first bit that may tell roots apart
 */
function split(polynomial: Polynomial, conjugates: readonly Polynomial[], from: number): number[] {
  if (polynomial.length === 2) return [polynomial[0] as number]
  for (let bit = from; bit < BITS; bit++) {
    const part = commonDivisor(polynomial, trace(1 << bit, conjugates))
    if (part.length === 1 || part.length === polynomial.length) continue
    return [part, quotient(polynomial, part)].flatMap((factor) => {
      const reduced = conjugates.map((conjugate) => remainder(conjugate, factor))
      return split(factor, reduced, bit + 1)
    })
  }
  return []
}

/** The trace of `factor` times x: the sum of its conjugates. */
function trace(factor: number, conjugates: readonly Polynomial[]): Polynomial {
  let power = factor
  let total: Polynomial = []
  for (const conjugate of conjugates) {
    const own = power
    total = sum(
      total,
      conjugate.map((coefficient) => multiply(coefficient, own)),
    )
    power = multiply(power, power)
  }
  return total
}

function squared(polynomial: Polynomial, modulus: Polynomial): Polynomial {
  const square = new Array<number>(Math.max(0, 2 * polynomial.length - 1)).fill(0)
  for (const [i, coefficient] of polynomial.entries()) square[2 * i] = multiply(coefficient, coefficient)
  return remainder(square, modulus)
}

function sum(a: Polynomial, b: Polynomial): Polynomial {
  const [long, short] = a.length >= b.length ? [a, b] : [b, a]
  return trimmed(long.map((coefficient, i) => coefficient ^ (short[i] ?? 0)))
}

/** The greatest one that divides both, with 1 as its last coefficient. */
function commonDivisor(a: Polynomial, b: Polynomial): Polynomial {
  let [greater, lesser] = [a, b]
  while (lesser.length > 0) {
    const divisor = monic(lesser)
    lesser = remainder(greater, divisor)
    greater = divisor
  }
  return greater
}

function remainder(polynomial: Polynomial, divisor: Polynomial): Polynomial {
  return trimmed(divided(polynomial, divisor).slice(0, divisor.length - 1))
}

function quotient(polynomial: Polynomial, divisor: Polynomial): Polynomial {
  return divided(polynomial, divisor).slice(divisor.length - 1)
}

/** The remainder, as long as it may be, and behind it the quotient. @param divisor whose last coefficient is 1 */
function divided(polynomial: Polynomial, divisor: Polynomial): number[] {
  const left = polynomial.slice()
  const last = divisor.length - 1
  for (let at = left.length - 1; at >= last; at--) {
    const factor = left[at] as number
    if (factor === 0) continue
    for (let i = 0; i < last; i++) {
      const place = at - last + i
      left[place] = (left[place] as number) ^ multiply(factor, divisor[i] as number)
    }
  }
  return left
}

function monic(polynomial: Polynomial): Polynomial {
  const last = polynomial.at(-1) as number
  if (last === 1) return polynomial
  const factor = inverse(last)
  return polynomial.map((coefficient) => multiply(coefficient, factor))
}

function trimmed(coefficients: number[]): number[] {
  while (coefficients.at(-1) === 0) coefficients.pop()
  return coefficients
}

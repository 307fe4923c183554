import { trimFloatNoise } from 'hearsay/internal/base'

/** Maps data values to plot coordinates. */
export interface Axis {
  /** Returns the coordinate of a value. Values outside the range are clamped. */
  at(value: number): number
  /** Round values to label, all within the range. */
  readonly ticks: readonly number[]
}

const MARGIN = 0.08
/** Smaller magnitudes are treated as 0, because a fraction of them would underflow. */
const TINY = 1e-300

/**
 * Returns a linear axis that covers all finite values, with a margin at both ends.
 *
 * @param from - The coordinate of the low end.
 * @param to - The coordinate of the high end. Less than `from` for an axis that points up.
 */
export function axisFor(values: readonly number[], from: number, to: number, targetTicks = 5): Axis {
  const finite = finiteValues(values, 0)
  const [min, max] = [Math.min(...finite), Math.max(...finite)]
  const margin = max - min > TINY ? (max - min) * MARGIN : Math.abs(max) > TINY ? Math.abs(max) * 0.1 : 1
  // Do not extend the axis below 0 for non-negative data.
  const low = min >= 0 ? Math.max(0, min - margin) : min - margin
  const high = max + margin
  return axisBetween(low, high, { from, to, targetTicks })
}

/** Returns a logarithmic axis. All values must be positive; non-finite values are ignored. */
export function logarithmicAxisFor(values: readonly number[], from: number, to: number): Axis {
  const finite = finiteValues(values, 1)
  const low = Math.floor(Math.log10(Math.min(...finite)))
  const high = Math.max(low + 1, Math.ceil(Math.log10(Math.max(...finite))))
  const ticks = Array.from({ length: high - low + 1 }, (_, i) => Number(`1e${low + i}`))
  return {
    ticks,
    at: (value) => {
      const exponent = value > 0 ? Math.log10(value) : low
      return rounded(from + ((Math.min(high, Math.max(low, exponent)) - low) / (high - low)) * (to - from))
    },
  }
}

/** Returns the finite values, or `[fallback]` if there are none. */
function finiteValues(values: readonly number[], fallback: number): readonly number[] {
  const finite = values.filter((value) => Number.isFinite(value))
  return finite.length === 0 ? [fallback] : finite
}

interface Span {
  readonly from: number
  readonly to: number
  readonly targetTicks: number
}

function axisBetween(low: number, high: number, { from, to, targetTicks }: Span): Axis {
  const step = roundStep((high - low) / targetTicks)
  const first = Math.ceil(low / step - 1e-9)
  const last = Math.floor(high / step + 1e-9)
  const ticks = Array.from({ length: Math.max(0, last - first + 1) }, (_, i) => trimFloatNoise((first + i) * step))
  return {
    ticks,
    at: (value) => rounded(from + ((Math.min(high, Math.max(low, value)) - low) / (high - low)) * (to - from)),
  }
}

/** Rounds up to 1, 2 or 5 times a power of ten. */
function roundStep(rough: number): number {
  const power = 10 ** Math.floor(Math.log10(rough))
  const factor = rough / power
  if (factor <= 1) return power
  if (factor <= 2) return 2 * power
  return factor <= 5 ? 5 * power : 10 * power
}

function rounded(coordinate: number): number {
  return Math.round(coordinate * 100) / 100
}

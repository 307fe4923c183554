import {
  atLeast,
  exp,
  formatValue,
  integer,
  list,
  ln,
  normal,
  object,
  positive,
  randomFloat,
  randomInt,
} from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'

/**
 * The distribution of one-way latency, in milliseconds. All links use the same distribution. A plain number means a
 * constant latency.
 */
export type LinkLatency =
  | number
  | { readonly kind: 'uniform'; readonly minMs: number; readonly maxMs: number }
  /** A long-tailed distribution, typical of real networks. `sigma` is the standard deviation of the logarithm. */
  | { readonly kind: 'log-normal'; readonly medianMs: number; readonly sigma: number; readonly maxMs?: number }
  /** Samples uniformly from measured values. */
  | { readonly kind: 'samples'; readonly samplesMs: readonly number[] }

/** Latencies between zones, such as data centers. */
export interface ZoneLatency {
  readonly kind: 'zones'
  /** The zone of each node, by node index. If there are more nodes than entries, the list repeats. */
  readonly zones: readonly number[]
  /** `between[a][b]` is the latency from zone a to zone b; it need not be symmetric. */
  readonly between: readonly (readonly LinkLatency[])[]
}

/**
 * One-way latency in milliseconds: a constant, a distribution, a zone matrix, or a function of the sender and receiver.
 */
export type Latency = LinkLatency | ZoneLatency | LatencySampler

/** Samples the one-way latency of a message, in milliseconds. */
export type LatencySampler = (from: PeerId, to: PeerId, random: () => number) => number

/** Creates a sampler for a latency model. If the model is invalid, throws a RangeError with the field's name. */
export function latencySampler(latency: Latency, field = 'latency'): LatencySampler {
  if (typeof latency === 'function') return latency
  if (typeof latency === 'number') return constant(latency, field)
  object(latency, field)
  switch (latency.kind) {
    case 'uniform':
      return uniform(latency.minMs, latency.maxMs, field)
    case 'log-normal':
      return logNormal(latency.medianMs, latency.sigma, latency.maxMs, field)
    case 'samples':
      return samples(latency.samplesMs, field)
    case 'zones':
      return zones(latency, field)
    default:
      throw new RangeError(`${field}.kind: unknown latency kind ${formatValue((latency as { kind?: unknown }).kind)}`)
  }
}

function constant(ms: number, field: string): LatencySampler {
  atLeast(ms, 0, field)
  return () => ms
}

function uniform(minMs: number, maxMs: number, field: string): LatencySampler {
  atLeast(minMs, 0, `${field}.minMs`)
  atLeast(maxMs, minMs, `${field}.maxMs`)
  return (_from, _to, random) => minMs + (maxMs - minMs) * randomFloat(random)
}

function logNormal(medianMs: number, sigma: number, maxMs: number | undefined, field: string): LatencySampler {
  const mu = ln(positive(medianMs, `${field}.medianMs`))
  atLeast(sigma, 0, `${field}.sigma`)
  const capMs = maxMs === undefined ? Number.POSITIVE_INFINITY : atLeast(maxMs, 0, `${field}.maxMs`)
  return (_from, _to, random) => Math.min(capMs, exp(mu + sigma * normal(random)))
}

function samples(samplesMs: readonly number[], field: string): LatencySampler {
  if (list(samplesMs, `${field}.samplesMs`).length === 0) throw new RangeError(`${field}.samplesMs: must not be empty`)
  const values = Float64Array.from(samplesMs, (ms, i) => atLeast(ms, 0, `${field}.samplesMs[${i}]`))
  return (_from, _to, random) => values[randomInt(random, values.length)] as number
}

function zones({ zones: zoneOf, between }: ZoneLatency, field: string): LatencySampler {
  if (list(zoneOf, `${field}.zones`).length === 0) throw new RangeError(`${field}.zones: must not be empty`)
  const samplers = list(between, `${field}.between`).map((row, a) => rowOf(row, `${field}.between[${a}]`))
  const nodeZones = Int32Array.from(zoneOf, (zone, i) => integer(zone, 0, `${field}.zones[${i}]`))
  for (const a of new Set(nodeZones)) {
    for (const b of new Set(nodeZones)) {
      if (samplers[a]?.[b] === undefined) throw new RangeError(`${field}.between[${a}][${b}]: missing latency`)
    }
  }
  return (from, to, random) => {
    const row = samplers[nodeZones[from % nodeZones.length] as number] as LatencySampler[]
    const sample = row[nodeZones[to % nodeZones.length] as number] as LatencySampler
    return sample(from, to, random)
  }
}

/** Returns one latency sampler per destination zone, from one row of the zone matrix. */
function rowOf(row: unknown, field: string): LatencySampler[] {
  return list(row, field).map((link, b) => latencySampler(link as LinkLatency, `${field}[${b}]`))
}

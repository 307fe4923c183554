import { type NumberRange, OptionError, resolveNumericOptions } from 'hearsay-common'

/** Which side of a contact sends rumors: the caller (push), the callee (pull), or both. */
export type RumorMode = 'push' | 'pull' | 'push-pull'

/**
 * The rule by which a node loses interest in a rumor; see `stopping/`. `no-end` relies on the age limit alone.
 * `infect-and-die` sends a rumor once, to `fanout` peers, as soon as it arrives.
 */
export type StopKind =
  | 'blind-coin'
  | 'blind-counter'
  | 'feedback-coin'
  | 'feedback-counter'
  | 'median-counter'
  | 'no-end'
  | 'infect-and-die'

/** The enumerated rumor options. */
interface RumorEnumOptions {
  /** Default: `'push-pull'`. */
  readonly mode: RumorMode
  /** Default: `'feedback-counter'`. */
  readonly stop: StopKind
  /**
   * Whether payloads are sent with every transmission, as in the papers (`'at-once'`), or ids are sent and payloads
   * requested, so that each node receives each payload once. Default: `'on-request'`.
   */
  readonly bodies: 'at-once' | 'on-request'
  /**
   * Which state feedback and responses are based on: the state at the start of the cycle (the papers' synchronous
   * model, which needs `phase: 'in-step'`) or the current state. Default: `'now'`.
   */
  readonly evaluateAt: 'cycle-start' | 'now'
  /** Whether each node's cycles start at a random offset, or at multiples of `cycleMs`. Default: `'random'`. */
  readonly phase: 'random' | 'in-step'
  /**
   * Whether a node calls exactly `fanout` peers, or a Poisson-distributed number with that mean, as in Murmur. Default:
   * `'fixed'`.
   */
  readonly fanoutDistribution: 'fixed' | 'poisson'
}

/** The numeric rumor options. */
interface RumorNumericOptions {
  /** The length of a cycle, in milliseconds. Default: 200, memberlist's gossip interval. */
  readonly cycleMs: number
  /** Peers called per cycle, or per rumor with `infect-and-die`. Default: 1, as in the papers. */
  readonly fanout: number
  /**
   * The parameter of the coin and counter rules (Demers et al.), or ctrMax of the median counter (Karp et al.).
   * Default: 4, which with push-pull and feedback reaches all of 1000 nodes in more than 999 of 1000 runs (experiment
   * `rumor-layer-median-counter`).
   */
  readonly k: number
  /** The age in cycles at which a rumor stops spreading, Karp's O(ln n). Default: 60, which is 3 log2 of a million. */
  readonly cutOff: number
  /** Maximum incoming calls handled per cycle. Default: 16 times `fanout`, more than random peer selection produces. */
  readonly maxIncomingCalls: number
  /** Maximum rumors spread at once. The oldest is dropped first. Default: 1000. */
  readonly maxActive: number
  /** Maximum payload size, in bytes. Larger payloads are rejected. Default: 64 KiB. */
  readonly maxPayloadBytes: number
  /** Maximum total size of retained payloads, in bytes. Default: 16 MiB. */
  readonly maxRetainedBytes: number
  /**
   * How long message ids are kept for deduplication, in milliseconds. A later copy is delivered again. Default: 120000.
   */
  readonly seenTtlMs: number
  /** Maximum number of message ids kept for deduplication. Default: 100000. */
  readonly maxSeenIds: number
}

/** Options for rumor mongering. Defaults are not from a paper unless stated. */
export interface RumorOptions extends RumorEnumOptions, RumorNumericOptions {}

const NUMBERS: RumorNumericOptions = {
  cycleMs: 200,
  fanout: 1,
  k: 4,
  cutOff: 60,
  maxIncomingCalls: 16,
  maxActive: 1000,
  maxPayloadBytes: 64 * 1024,
  maxRetainedBytes: 16 * 1024 * 1024,
  seenTtlMs: 120_000,
  maxSeenIds: 100_000,
}

/** The default {@link RumorOptions}. */
export const RUMOR_DEFAULTS: RumorOptions = {
  mode: 'push-pull',
  stop: 'feedback-counter',
  bodies: 'on-request',
  evaluateAt: 'now',
  phase: 'random',
  fanoutDistribution: 'fixed',
  ...NUMBERS,
}

const COUNT: NumberRange = { min: 1, max: 0x40000000, integer: true }
const LIMITS: { readonly [K in keyof RumorNumericOptions]: NumberRange } = {
  cycleMs: { ...COUNT, max: 3_600_000 },
  fanout: { min: 0.1, max: 500 },
  k: { ...COUNT, max: 1000 },
  cutOff: { ...COUNT, max: 1_000_000 },
  maxIncomingCalls: { ...COUNT, max: 10_000 },
  maxActive: COUNT,
  maxPayloadBytes: COUNT,
  maxRetainedBytes: COUNT,
  seenTtlMs: COUNT,
  maxSeenIds: COUNT,
}

const CHOICES: { readonly [K in keyof RumorEnumOptions]: readonly RumorEnumOptions[K][] } = {
  mode: ['push', 'pull', 'push-pull'],
  stop: [
    'blind-coin',
    'blind-counter',
    'feedback-coin',
    'feedback-counter',
    'median-counter',
    'no-end',
    'infect-and-die',
  ],
  bodies: ['at-once', 'on-request'],
  evaluateAt: ['cycle-start', 'now'],
  phase: ['random', 'in-step'],
  fanoutDistribution: ['fixed', 'poisson'],
}

/**
 * Merges overrides with the defaults and validates the result.
 *
 * @throws {OptionError} For the first invalid or unknown option.
 */
export function rumorOptions(overrides: Partial<RumorOptions> = {}): RumorOptions {
  const { mode, stop, bodies, evaluateAt, phase, fanoutDistribution, ...numbers } = overrides
  const choices: RumorEnumOptions = {
    mode: resolveChoice('mode', mode),
    stop: resolveChoice('stop', stop),
    bodies: resolveChoice('bodies', bodies),
    evaluateAt: resolveChoice('evaluateAt', evaluateAt),
    phase: resolveChoice('phase', phase),
    fanoutDistribution: resolveChoice('fanoutDistribution', fanoutDistribution),
  }
  const checked = resolveNumericOptions('rumor', NUMBERS, LIMITS, numbers)
  const maxIncomingCalls = overrides.maxIncomingCalls ?? Math.ceil(NUMBERS.maxIncomingCalls * checked.fanout)
  const options = { ...choices, ...checked, maxIncomingCalls }
  checkCombination(options)
  return options
}

function resolveChoice<K extends keyof RumorEnumOptions>(
  name: K,
  value: RumorEnumOptions[K] | undefined,
): RumorEnumOptions[K] {
  if (value === undefined) return RUMOR_DEFAULTS[name]
  if (CHOICES[name].includes(value)) return value
  throw new OptionError('rumor', name, value, `one of ${CHOICES[name].join(', ')}`)
}

/** Rejects combinations that would deliver duplicates, retain no payload, or need a fractional number of peers. */
function checkCombination(options: RumorOptions): void {
  const { stop, mode, fanout, fanoutDistribution, seenTtlMs, cutOff, cycleMs, maxRetainedBytes, maxPayloadBytes } =
    options
  const invalid = (name: keyof RumorOptions, expected: string): OptionError =>
    new OptionError('rumor', name, options[name], expected)
  if (fanoutDistribution === 'fixed' && !Number.isInteger(fanout))
    throw invalid('fanout', 'an integer, unless fanoutDistribution is poisson')
  if (stop === 'infect-and-die' && mode !== 'push') throw invalid('mode', 'push when stop is infect-and-die')
  if (stop === 'median-counter' && mode !== 'push-pull') throw invalid('mode', 'push-pull when stop is median-counter')
  if (maxRetainedBytes < maxPayloadBytes)
    throw invalid('maxRetainedBytes', `at least maxPayloadBytes (${maxPayloadBytes})`)
  if (seenTtlMs >= 2 * cutOff * cycleMs) return
  throw invalid('seenTtlMs', `at least twice the maximum lifetime of a rumor (${2 * cutOff * cycleMs})`)
}

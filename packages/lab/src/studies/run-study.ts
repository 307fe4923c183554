import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { deriveSeed } from 'hearsay-common'
import { type EvaluatedClaim, evaluateClaims } from '../experiments/evaluate-claims.ts'
import type { Claim, Measurements } from '../experiments/experiment.ts'
import type { Figure } from '../experiments/figure.ts'
import { yieldToEventLoop } from '../experiments/measure.ts'
import { DataFolder } from './data-folder.ts'
import { LoopbackNetwork } from './loopback-network.ts'
import { Random } from './random.ts'
import { SimulatedNetwork } from './simulated-network.ts'
import type { Study, StudyParameters, StudyResult } from './study.ts'

const MIB = 2 ** 20

/**
 * The maximum number of nodes on real sockets. All of them share the event loop and file descriptors of one process.
 */
const MAX_REAL_NODES = 64

/** Maps the suffix of a measurement's name to its unit. The first matching suffix wins. Plain counts have no unit. */
const UNITS = Object.entries({
  '-kb-per-s': 'KB/s',
  '-bytes-per-s': 'B/s',
  '-per-s': 'per s',
  '-per-minute': 'per min',
  '-s': 's',
  '-ms': 'ms',
  '-bytes': 'B',
  '-percent': '%',
  '-points': 'points',
  '-share': 'fraction',
  '-ratio': '×',
})

/** The error for invalid run options. It is thrown before the run starts. */
export class StudyOptionError extends Error {
  override readonly name = 'StudyOptionError'
  readonly code = 'ERR_BAD_OPTION'
}

/** Options for {@link runStudy}. */
export interface RunStudyOptions {
  /**
   * The name of a parameter preset. The `'real'` preset also makes the study use loopback sockets. Default:
   * `'default'`.
   */
  readonly size?: 'default' | keyof Study['sizes']
  /** Overrides of the preset. */
  readonly parameters?: Readonly<Record<string, number>>
  /** Default: 1. */
  readonly seed?: number
  /** The folder that holds real-world input data. By default, the input is generated. */
  readonly data?: string | undefined
  readonly signal?: AbortSignal
  readonly onProgress?: (done: number, step: string) => void
}

/** A finished run of a study. */
export interface StudyRun {
  readonly name: string
  readonly seed: number
  readonly isReal: boolean
  readonly parameters: StudyParameters
  /** `real` lists the data files that were read. `generated` lists the files that were replaced by generated data. */
  readonly data: { readonly real: readonly string[]; readonly generated: readonly string[] }
  readonly seconds: number
  readonly summary: readonly string[]
  readonly measurements: Measurements
  readonly figures: readonly Figure[]
  readonly claims: readonly EvaluatedClaim[]
  /** The ids of the claims that this run could not measure, because they need virtual time or real data. */
  readonly notMeasured: readonly string[]
}

/**
 * Runs a study and checks its claims.
 *
 * @throws {StudyOptionError} If a parameter is invalid, or the run would not fit in memory.
 * @throws {DataError} If a data file is missing or invalid.
 */
export async function runStudy(study: Study, options: RunStudyOptions = {}): Promise<StudyRun> {
  const { seed = 1, signal = new AbortController().signal, onProgress = () => {} } = options
  const parameters = resolveParameters(study, options)
  const isReal = options.size === 'real'
  const data = new DataFolder(options.data)
  const startedAt = performance.now()
  const result = await study.run({
    parameters,
    seed,
    isReal,
    data,
    signal,
    random: (purpose) => new Random(deriveSeed(seed, ...Buffer.from(purpose))),
    progress: onProgress,
    checkpoint: () => yieldToEventLoop(signal),
    withNetwork: (model, scenario) =>
      (isReal ? new LoopbackNetwork(model) : new SimulatedNetwork(model, seed)).run(scenario, signal),
  })
  const measurements = normalize(study, result)
  const hasSize = (preset: Partial<StudyParameters>): boolean =>
    !isReal &&
    Object.entries(study.parameters).every(([name, spec]) => parameters[name] === (preset[name] ?? spec.default))
  const lacks = { simulation: isReal, 'real data': options.data === undefined }
  const notMeasured = study.claims.filter(({ needs, measure }) => needs && lacks[needs] && !(measure in measurements))
  const claims = study.claims
    .filter((claim) => !notMeasured.includes(claim))
    .map((claim) => withUnit(relax(claim, hasSize({}), hasSize(study.sizes.full))))
  return {
    name: study.name,
    seed,
    isReal,
    parameters,
    data: { real: [...data.realFiles], generated: [...data.generatedFiles] },
    seconds: (performance.now() - startedAt) / 1000,
    summary: result.summary,
    measurements,
    figures: result.figures,
    claims: evaluateClaims({ id: study.name, claims }, measurements),
    notMeasured: notMeasured.map(({ id }) => id),
  }
}

/** Returns the text and measured value of each claim that failed. */
export function failuresOf({ claims }: StudyRun): string[] {
  return claims
    .filter(({ verdict }) => verdict === 'fails')
    .map(({ claim, measured }) => `${claim.id}: ${claim.text} (measured ${measured.value})`)
}

/** Describes a run in sentences: its seed, network, duration and data, and what it did not measure. */
export function describeRun({ seed, isReal, data, seconds, notMeasured }: StudyRun): string[] {
  const network = isReal ? 'real sockets on this machine' : 'a simulated network and clock'
  const generated = `The input was generated. To use real data (${data.generated.join(', ')}), pass --data.`
  return [
    `This run used seed ${seed} and ${network}, and took ${seconds.toFixed(1)} s of real time.`,
    ...(data.real.length > 0 ? [`It read real data from ${data.real.join(', ')}.`] : []),
    ...(data.generated.length > 0 ? [generated] : []),
    ...(notMeasured.length > 0 ? [`It did not measure these claims: ${notMeasured.join(', ')}.`] : []),
  ]
}

/** Returns the validated parameters of a run. @throws {StudyOptionError} */
export function resolveParameters(study: Study, { size = 'default', ...options }: RunStudyOptions): StudyParameters {
  const defaults = Object.entries(study.parameters).map(([name, spec]) => [name, spec.default] as const)
  const preset = size === 'default' ? {} : study.sizes[size]
  const parameters = { ...Object.fromEntries(defaults), ...preset, ...options.parameters } as StudyParameters
  for (const [name, value] of Object.entries(parameters)) {
    const spec = Object.hasOwn(study.parameters, name) ? study.parameters[name] : undefined
    if (spec === undefined) {
      const names = Object.keys(study.parameters).join(', ')
      throw new StudyOptionError(`${study.name} has no parameter "${name}"; its parameters are ${names}`)
    }
    if (!(value >= spec.min && value <= spec.max) || (spec.integer === true && !Number.isInteger(value))) {
      const kind = spec.integer === true ? 'an integer' : 'a number'
      throw new StudyOptionError(`${name} is ${value}, but must be ${kind} from ${spec.min} to ${spec.max}`)
    }
  }
  if (size === 'real' && (parameters['nodes'] as number) > MAX_REAL_NODES)
    throw new StudyOptionError(`--real runs all nodes in one process, so nodes must be at most ${MAX_REAL_NODES}`)
  assertFits(study, parameters)
  return parameters
}

function assertFits(study: Study, parameters: StudyParameters): void {
  const machine = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)
  const available = Math.min(getHeapStatistics().heap_size_limit, machine)
  const needed = study.memoryBytes(parameters)
  if (needed <= available) return
  const minNodes = study.parameters['nodes']?.min ?? 1
  let fitting = minNodes - 1
  let tooMany = parameters['nodes'] as number
  while (tooMany - fitting > 1) {
    const nodes = Math.floor((fitting + tooMany) / 2)
    if (study.memoryBytes({ ...parameters, nodes }) <= available) fitting = nodes
    else tooMany = nodes
  }
  const neededMiB = Math.ceil(needed / MIB)
  const lack = `${study.name} needs about ${neededMiB} MiB at this size, but only ${Math.floor(available / MIB)} MiB are available`
  const smaller = fitting < minNodes ? 'reduce the other parameters' : `${fitting} nodes would fit`
  const larger = needed <= machine ? `set NODE_OPTIONS=--max-old-space-size=${neededMiB}` : 'use a larger machine'
  throw new StudyOptionError(`${lack}: ${smaller}; to run this size, ${larger}`)
}

function normalize(study: Study, { measurements }: StudyResult): Measurements {
  return Object.fromEntries(
    Object.entries(measurements).map(([name, given]) => {
      const measured = typeof given === 'number' ? { value: given } : given
      if (!Number.isFinite(measured.value)) throw new Error(`${study.name} measured ${name} = ${measured.value}`)
      return [name, measured]
    }),
  )
}

/**
 * Marks a claim as `informative` if its accepted range does not apply to this run's parameters. An informative claim
 * cannot fail.
 */
function relax(claim: Claim, isDefault: boolean, isFull: boolean): Claim {
  const isUnsourced = claim.provenance === 'unsourced'
  if (claim.provenance === 'guarantee' || isDefault || (isUnsourced && isFull)) return claim
  const sizes = isUnsourced ? 'default or full' : 'default'
  return { informative: `The accepted range is for the ${sizes} parameters in virtual time.`, ...claim }
}

function withUnit(claim: Claim): Claim {
  const unit = UNITS.find(([suffix]) => claim.measure.endsWith(suffix))?.[1]
  return unit === undefined ? claim : { unit, ...claim }
}

import { NETWORK_DEFAULTS, swimOptions } from 'hearsay/unstable'
import { createReplayFile, parseReplayFile, type ReplayFile } from '../../sim/replay-file.ts'
import { ExperimentOptionError } from '../option-error.ts'
import { checkScenario, isValidationError, SCENARIO_KEYS } from './check-scenario.ts'
import type { Scenario } from './scenario.ts'

/** The outcome of a run, as recorded in a replay file. */
export interface ScenarioEnd {
  /** The fingerprint of the violated property, or `null` if the run passed. */
  readonly fingerprint: string | null
  readonly traceHash: string
}

/**
 * Creates the replay file for a run. The file lists every setting, so that later changes to the defaults do not affect
 * the replay.
 */
export function createScenarioReplay(scenario: Scenario, end: ScenarioEnd, commit: string): ReplayFile {
  const { seed, faults, ...rest } = scenario
  const network = { ...NETWORK_DEFAULTS, ...rest.network }
  const options = {
    ...rest,
    swim: swimOptions(rest.options.profile, rest.swim),
    network,
  } as unknown as ReplayFile['options']
  return createReplayFile({ commit, seed, options, schedule: faults, ...end })
}

/**
 * Parses a replay file and reconstructs its scenario.
 *
 * @param path - The file name, for error messages.
 * @throws ExperimentOptionError if the file is invalid. The message gives the file, the field path and the allowed
 *   values.
 */
export function readScenarioReplay(text: string, path: string): { replayFile: ReplayFile; scenario: Scenario } {
  try {
    const replayFile = parseReplayFile(text)
    return { replayFile, scenario: scenarioOf(replayFile) }
  } catch (error) {
    if (error instanceof SyntaxError) throw new ExperimentOptionError(`${path}: invalid JSON (${error.message})`)
    if (!(error instanceof RangeError)) throw error
    throw new ExperimentOptionError(`${path}: ${error.message}`)
  }
}

/**
 * The scenario fields that a replay file can omit from `options`. Each is either optional or stored elsewhere in the
 * file.
 */
const NOT_REQUIRED_IN_OPTIONS: ReadonlySet<keyof Scenario> = new Set([
  'seed',
  'faults',
  'accrual',
  'stack',
  'options',
  'actions',
])

/** @throws RangeError if a field is invalid. The message starts with the field's path in the replay file. */
function scenarioOf({ seed, options, schedule }: ReplayFile): Scenario {
  const missing = SCENARIO_KEYS.find((key) => !NOT_REQUIRED_IN_OPTIONS.has(key) && !(key in options))
  if (missing !== undefined)
    throw new RangeError(`options.${missing}: missing; was this replay file written for a scenario?`)
  try {
    return checkScenario({ ...options, seed, faults: schedule })
  } catch (error) {
    if (!isValidationError(error)) throw error
    throw new RangeError(toReplayFilePath(error.message), { cause: error })
  }
}

/**
 * Rewrites the field path in an error message to match a replay file. In a replay file, the faults are under
 * `schedule`. Apart from the seed, all other fields are under `options`.
 */
function toReplayFilePath(message: string): string {
  if (message.startsWith('faults')) return `schedule${message.slice('faults'.length)}`
  if (message.startsWith('unknown ')) return `options: ${message}`
  return message.startsWith('seed:') ? message : `options.${message}`
}

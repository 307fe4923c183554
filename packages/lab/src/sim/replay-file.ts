import { formatValue, integer, object, parseJson } from 'hearsay-common'
import { checkSchedule, type FaultSchedule } from 'hearsay/unstable'

/** A value that JSON can represent. */
export type Json = string | number | boolean | null | readonly Json[] | { readonly [key: string]: Json }

/** Everything needed to reproduce a simulation run, as plain JSON. */
export interface ReplayFile {
  readonly schema: typeof REPLAY_FILE_SCHEMA
  /** The commit that produced the run. Other versions may behave differently. */
  readonly commit: string
  readonly seed: number
  /** All options of the run, including defaults. Later changes to the defaults therefore do not affect the replay. */
  readonly options: { readonly [key: string]: Json }
  readonly schedule: FaultSchedule
  /** The fingerprint of the violated invariant, or null if the run passed. */
  readonly fingerprint: string | null
  /** The trace hash, as 16 hexadecimal digits. */
  readonly traceHash: string
}

/** The version identifier of the replay file format. */
export const REPLAY_FILE_SCHEMA = 'hearsay-replay/1'

/**
 * Creates a validated replay file.
 *
 * @throws {RangeError} If a field is invalid or would not survive JSON serialization. The message names the field.
 */
export function createReplayFile(parts: Omit<ReplayFile, 'schema'>): ReplayFile {
  return checkReplayFile({ schema: REPLAY_FILE_SCHEMA, ...parts })
}

/** Serializes a replay file as one line of JSON. */
export function stringifyReplayFile(replay: ReplayFile): string {
  return JSON.stringify(replay)
}

/**
 * Parses and validates a replay file.
 *
 * @throws {RangeError} If a field is invalid. The message names the field.
 * @throws {SyntaxError} If the text is not JSON.
 */
export function parseReplayFile(text: string): ReplayFile {
  return checkReplayFile(parseJson(text))
}

function checkReplayFile(value: unknown): ReplayFile {
  const { schema, commit, seed, options, schedule, fingerprint, traceHash, ...rest } = object(value, 'replay file')
  if (schema !== REPLAY_FILE_SCHEMA) reject('schema', `${formatValue(schema)} is not ${REPLAY_FILE_SCHEMA}`)
  const [unknown] = Object.keys(rest)
  if (unknown !== undefined) reject(unknown, 'unknown field in a replay file')
  checkJson(object(options, 'options'), 'options')
  return {
    schema: REPLAY_FILE_SCHEMA,
    commit: checkString(commit, 'commit'),
    seed: integer(seed, Number.MIN_SAFE_INTEGER, 'seed'),
    options: options as ReplayFile['options'],
    schedule: checkSchedule(schedule),
    fingerprint: fingerprint === null ? null : checkString(fingerprint, 'fingerprint'),
    traceHash: checkHash(traceHash),
  }
}

function checkString(value: unknown, field: string): string {
  if (typeof value !== 'string' || value === '') reject(field, `${formatValue(value)} is not a non-empty string`)
  return value
}

function checkHash(value: unknown): string {
  if (typeof value !== 'string' || !/^[0-9a-f]{16}$/.test(value)) {
    reject('traceHash', `${formatValue(value)} is not 16 hexadecimal digits`)
  }
  return value
}

/** Throws a RangeError for values that JSON would drop or change: functions, undefined, NaN and infinities. */
function checkJson(value: unknown, field: string): void {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return
  if (typeof value === 'number' && Number.isFinite(value)) return
  if (typeof value !== 'object') reject(field, `${formatValue(value)} cannot be represented in JSON`)
  for (const [key, part] of Object.entries(value)) {
    checkJson(part, Array.isArray(value) ? `${field}[${key}]` : `${field}.${key}`)
  }
}

function reject(field: string, reason: string): never {
  throw new RangeError(`${field}: ${reason}`)
}

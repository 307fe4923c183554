import { integerInRange, list, object } from 'hearsay-common'
import { MAX_PAYLOAD_BYTES, STORE_DEFAULTS } from 'hearsay/unstable'
import { oneOf, rejectUnknownFields } from './reject-unknown-fields.ts'

/** The fields of every action. Times are in virtual milliseconds. */
interface ActionStart {
  readonly at: number
  readonly node: number
  /** Repeats the action every `periodMs` until the run ends. `times` limits how many times the action runs in total. */
  readonly every?: { readonly periodMs: number; readonly times?: number }
}

/** Publishes a message on a topic to which every node subscribes. */
interface PublishAction extends ActionStart {
  readonly kind: 'publish'
  readonly topic: string
  readonly bytes: number
}

/** An action that writes a new key to a store. The store is open on every node. */
interface WriteAction extends ActionStart {
  readonly kind: 'write'
  readonly store: string
  readonly bytes: number
}

/**
 * Restarts or replaces a node. `restart` kills the process, and starts a new process with the same name and disk.
 * `replace` cuts the machine's power, and starts a new node at the same address. That node has a new name and an empty
 * disk.
 */
interface RestartAction extends ActionStart {
  readonly kind: 'restart' | 'replace'
  /** The time between the end of the old process and the start of the new one. */
  readonly downMs: number
}

/** Leaves the cluster gracefully. */
interface LeaveAction extends ActionStart {
  readonly kind: 'leave'
}

/** An action that an application or operator performs on one node during a scenario. */
export type ScenarioAction = PublishAction | WriteAction | RestartAction | LeaveAction

/** The size of the id at the start of each payload. */
export const ID_BYTES = 4
const DEFAULT_BYTES = 64
/** The largest payloads that a node accepts. */
const MAX_BYTES = { publish: MAX_PAYLOAD_BYTES, write: STORE_DEFAULTS.maxValueBytes }
const MAX_NAME_LENGTH = 64
const FIELDS = {
  publish: ['topic', 'bytes'],
  write: ['store', 'bytes'],
  restart: ['downMs'],
  replace: ['downMs'],
  leave: [],
} as const
const KINDS = Object.keys(FIELDS) as readonly ScenarioAction['kind'][]

/**
 * Validates actions and applies their defaults. @throws RangeError if a field is invalid. The message starts with the
 * field's path.
 */
export function checkActions(value: unknown, nodes: number, durationMs: number): ScenarioAction[] {
  return list(value, 'actions').map((entry, i) => {
    const path = `actions[${i}]`
    const input = object(entry, path)
    const kind = oneOf(input['kind'], KINDS, `${path}.kind`)
    rejectUnknownFields(input, ['kind', 'at', 'node', 'every', ...FIELDS[kind]], path)
    const { at, node, every, topic, store, bytes = DEFAULT_BYTES, downMs = 0 } = input
    const start = {
      at: integerInRange(at, 0, durationMs, `${path}.at`),
      node: integerInRange(node, 0, nodes - 1, `${path}.node`),
      ...(every !== undefined && { every: checkRepetition(every, durationMs, `${path}.every`) }),
    }
    const size = (max: number): number => integerInRange(bytes, ID_BYTES, max, `${path}.bytes`)
    if (kind === 'publish')
      return { kind, ...start, topic: checkName(topic, `${path}.topic`), bytes: size(MAX_BYTES.publish) }
    if (kind === 'write')
      return { kind, ...start, store: checkName(store, `${path}.store`), bytes: size(MAX_BYTES.write) }
    if (kind === 'leave') return { kind, ...start }
    return { kind, ...start, downMs: integerInRange(downMs, 0, durationMs, `${path}.downMs`) }
  })
}

function checkRepetition(value: unknown, durationMs: number, path: string): NonNullable<ActionStart['every']> {
  const input = object(value, path)
  rejectUnknownFields(input, ['periodMs', 'times'], path)
  const { periodMs, times } = input
  return {
    periodMs: integerInRange(periodMs, 1, durationMs, `${path}.periodMs`),
    ...(times !== undefined && { times: integerInRange(times, 1, Number.MAX_SAFE_INTEGER, `${path}.times`) }),
  }
}

function checkName(value: unknown, path: string): string {
  if (typeof value === 'string' && /^[\w.-]+$/.test(value) && value.length <= MAX_NAME_LENGTH) return value
  const allowed = `1 to ${MAX_NAME_LENGTH} letters, digits, dots, dashes and underscores`
  throw new RangeError(`${path}: ${JSON.stringify(value)} is not a name of ${allowed}`)
}

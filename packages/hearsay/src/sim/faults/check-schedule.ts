import { atLeast, formatValue, integer, list, object, positive, probability } from 'hearsay-common'
import { checkFields, type FieldCheck, type FieldChecks, type Optional } from '../check-fields.ts'
import { START_FIELDS, checkEnds } from './check-start.ts'
import type { Fault, FaultSchedule } from './fault.ts'

/** The maximum node index. A network rule stores one bit per node, so this limit keeps a rule within 2 MB. */
const MAX_NODE_INDEX = 0xffffff

const time: FieldCheck = (value, field) => atLeast(value, 0, field)
const duration: FieldCheck = positive
/** Checks that a flapping interval is at least 1 ms. A shorter interval could stall virtual time. */
const interval: FieldCheck = (value, field) => atLeast(value, 1, field)
const jump: FieldCheck = (value, field) => atLeast(value, -MAX_MAGNITUDE, field)
const drift: FieldCheck = (value, field) => {
  if (atLeast(value, -MAX_MAGNITUDE, field) > -1_000_000) return
  throw new RangeError(`${field}: a drift of ${formatValue(value)} would stop the clock`)
}
const probabilityField: FieldCheck = probability
const nodes: FieldCheck = (value, field) => {
  for (const [i, node] of list(value, field).entries()) checkNode(node, `${field}[${i}]`)
}
const groups: FieldCheck = (value, field) => {
  const both = list(value, field)
  if (both.length !== 2) throw new RangeError(`${field}: expected two groups, got ${both.length}`)
  for (const [i, group] of both.entries()) nodes(group, `${field}[${i}]`)
}
const reach: FieldCheck = (value, field) => integer(value, 0, field)
const share: FieldCheck = (value, field) => {
  if (positive(value, field) > 1) throw new RangeError(`${field}: ${formatValue(value)} is greater than 1`)
}

const LINKS = { from: { optional: nodes }, to: { optional: nodes } }

/** The validators for the fields that are specific to each kind of fault. */
const FIELDS: Readonly<Record<Fault['kind'], FieldChecks>> = {
  crash: { nodes },
  pause: { nodes },
  partition: { groups },
  cut: { from: nodes, to: nodes },
  loss: { probability: probabilityField, ...LINKS },
  latency: { latencyMs: time, ...LINKS },
  corruption: { probability: probabilityField, ...LINKS },
  flapping: { groups, partitionMs: interval, connectedMs: interval },
  ring: { nodes, reach },
  hold: { nodes },
  swizzle: { nodes: { optional: nodes }, durationMs: duration },
  cpu: { nodes, share },
  clock: { nodes, driftPpm: { optional: drift }, jumpMs: { optional: jump } },
  restart: { nodes },
  resume: { nodes },
  heal: {},
}

const TIMED_KINDS = new Set<string>(
  Object.keys(FIELDS).filter((kind) => kind !== 'restart' && kind !== 'resume' && kind !== 'heal'),
)
const MAX_MAGNITUDE = Number.MAX_SAFE_INTEGER

/**
 * Validates an untrusted fault schedule.
 *
 * @throws {RangeError} With the path of the invalid field.
 * @example
 * const schedule = checkSchedule(JSON.parse(await readFile('faults.json', 'utf8')))
 */
export function checkSchedule(value: unknown, field = 'schedule'): FaultSchedule {
  return list(value, field).map((fault, i) => checkFault(fault, `${field}[${i}]`))
}

function checkFault(value: unknown, field: string): Fault {
  const fault = object(value, field)
  const kind = fault['kind']
  if (typeof kind !== 'string' || !Object.hasOwn(FIELDS, kind)) {
    throw new RangeError(`${field}.kind: unknown fault ${formatValue(kind)}`)
  }
  const checks = { kind: () => {}, ...START_FIELDS, ...durationField(kind), ...FIELDS[kind as Fault['kind']] }
  const checked = checkFields(fault, checks, field, `a ${kind}`) as unknown as Fault
  checkEnds(checked, field)
  return checked
}

function durationField(kind: string): Record<string, Optional> {
  return TIMED_KINDS.has(kind) ? { durationMs: { optional: duration } } : {}
}

function checkNode(value: unknown, field: string): void {
  const node = integer(value, 0, field)
  if (node > MAX_NODE_INDEX) throw new RangeError(`${field}: ${node} exceeds the maximum node index, ${MAX_NODE_INDEX}`)
}

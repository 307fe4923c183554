import { atLeast, formatValue, integer, object } from 'hearsay-common'
import { checkFields, type FieldCheck, type FieldChecks } from '../check-fields.ts'
import { TRIGGER_COUNTERS } from './event-tap.ts'
import type { Fault, Repetition, Trigger } from './fault.ts'

const time: FieldCheck = (value, field) => atLeast(value, 0, field)
const count: FieldCheck = (value, field) => integer(value, 1, field)
/** Checks that a period is at least 1 ms. A shorter period could stall virtual time. */
const period: FieldCheck = (value, field) => atLeast(value, 1, field)
const countByType: FieldCheck = (value, field) => {
  for (const [type, times] of Object.entries(object(value, field))) count(times, `${field}.${type}`)
}

const REPETITION: FieldChecks = {
  periodMs: period,
  jitterMs: { optional: time },
  times: { optional: count },
  untilMs: { optional: time },
} satisfies Record<keyof Repetition, unknown>

const TRIGGER: FieldChecks = {
  ...Object.fromEntries(TRIGGER_COUNTERS.map((counter) => [counter, { optional: count }])),
  events: { optional: countByType },
  untilMs: { optional: time },
}

/** Validators for the fields that define when a fault starts. */
export const START_FIELDS: FieldChecks = {
  at: time,
  when: { optional: checkTrigger },
  every: { optional: checkRepetition },
}

/** Throws a RangeError if `when.untilMs` or `every.untilMs` is before the fault's start time. */
export function checkEnds(fault: Fault, field: string): void {
  for (const name of ['when', 'every'] as const) {
    const untilMs = fault[name]?.untilMs ?? Number.POSITIVE_INFINITY
    if (untilMs >= fault.at) continue
    throw new RangeError(
      `${field}.${name}.untilMs: ${formatValue(untilMs)} is before the fault's start time, ${formatValue(fault.at)}`,
    )
  }
}

function checkRepetition(value: unknown, field: string): void {
  const { periodMs, jitterMs = 0 } = checkFields(value, REPETITION, field, 'a repetition') as unknown as Repetition
  if (jitterMs <= periodMs) return
  throw new RangeError(`${field}.jitterMs: ${formatValue(jitterMs)} is more than the period, ${formatValue(periodMs)}`)
}

function checkTrigger(value: unknown, field: string): void {
  const { untilMs: _, events = {}, ...counters } = checkFields(value, TRIGGER, field, 'a trigger') as Trigger
  if ([...Object.values(counters), ...Object.values(events)].some((times) => times !== undefined)) return
  throw new RangeError(`${field}: no condition to wait for; use ${TRIGGER_COUNTERS.join(', ')} or events`)
}

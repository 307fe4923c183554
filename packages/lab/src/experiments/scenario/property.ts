import { integerInRange, list, object } from 'hearsay-common'
import { oneOf, rejectUnknownFields } from './reject-unknown-fields.ts'

/** The incidents that nodes can report. `false-death` means that a running node was declared dead. */
const INCIDENTS = ['suspicion', 'refutation', 'death', 'false-death'] as const

/** A kind of incident that a property can refer to. */
export type Incident = (typeof INCIDENTS)[number]

/** A property that a scenario's run must satisfy. */
export type ScenarioProperty =
  | { readonly never: Incident }
  /** Requires the incident to occur at least once during the run. */
  | { readonly sometimes: Incident }
  | EventualAgreement

/**
 * Requires every running node to have a correct view of which nodes are alive. By default, this must hold at the end of
 * the run. If `byMs` is set, it must hold at least once between `afterMs` (default 0) and `byMs`, in virtual
 * milliseconds.
 */
export interface EventualAgreement {
  readonly eventually: 'agreement'
  readonly afterMs?: number
  readonly byMs?: number
}

/** The properties that are checked if a scenario specifies none. */
export const DEFAULT_PROPERTIES: readonly ScenarioProperty[] = [{ eventually: 'agreement' }]

/** Validates a scenario's properties. @throws RangeError whose message starts with the field's path */
export function checkProperties(value: unknown, durationMs: number): readonly ScenarioProperty[] {
  return list(value, 'properties').map((entry, i) => checkProperty(entry, `properties[${i}]`, durationMs))
}

const KINDS = ['never', 'sometimes', 'eventually'] as const

function checkProperty(value: unknown, field: string, durationMs: number): ScenarioProperty {
  const input = object(value, field)
  const kinds = KINDS.filter((kind) => kind in input)
  if (kinds.length !== 1) throw new RangeError(`${field}: must have exactly one of ${KINDS.join(', ')}`)
  const kind = kinds[0] as (typeof KINDS)[number]
  rejectUnknownFields(input, kind === 'eventually' ? [kind, 'afterMs', 'byMs'] : [kind], field)
  if (kind === 'eventually') return checkAgreement(input, field, durationMs)
  const incident = oneOf(input[kind], INCIDENTS, `${field}.${kind}`)
  return kind === 'never' ? { never: incident } : { sometimes: incident }
}

function checkAgreement(
  { eventually, afterMs, byMs }: Readonly<Record<string, unknown>>,
  field: string,
  durationMs: number,
): EventualAgreement {
  oneOf(eventually, ['agreement'], `${field}.eventually`)
  if (byMs === undefined) {
    if (afterMs !== undefined) throw new RangeError(`${field}.afterMs: requires byMs`)
    return { eventually: 'agreement' }
  }
  const by = integerInRange(byMs, 0, durationMs, `${field}.byMs`) // an integer, because the property is checked at whole milliseconds
  return afterMs === undefined
    ? { eventually: 'agreement', byMs: by }
    : { eventually: 'agreement', afterMs: integerInRange(afterMs, 0, by, `${field}.afterMs`), byMs: by }
}

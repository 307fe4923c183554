import type { Invariant, Simulation } from 'hearsay/unstable'
import { eventually } from '../../sim/invariants.ts'
import type { AgreementChecker } from './agreement.ts'
import type { EventualAgreement, Incident, ScenarioProperty } from './property.ts'

/** The observations from a run. The scenario's properties are checked against them. */
export interface Observations {
  readonly agreement: AgreementChecker
  /** Describes the first incident of a kind, or returns `undefined` if none has occurred. */
  first(incident: Incident): string | undefined
}

/** Converts a property to a simulator invariant. The invariant's name is part of the violation's fingerprint. */
export function toInvariant(property: ScenarioProperty, observations: Observations): Invariant<Simulation> {
  if ('never' in property) {
    return { kind: 'never', name: property.never, check: () => observations.first(property.never) }
  }
  if ('eventually' in property) return agreementInvariant(property, observations.agreement)
  const { sometimes: name } = property
  const atEnd = (): string | undefined => (observations.first(name) === undefined ? 'it never happened' : undefined)
  return { kind: 'sometimes', name, check: () => undefined, atEnd }
}

function agreementInvariant(
  { afterMs = 0, byMs }: EventualAgreement,
  agreement: AgreementChecker,
): Invariant<Simulation> {
  if (byMs !== undefined) {
    const bound = { healedAtMs: afterMs, withinMs: byMs - afterMs }
    return eventually(`agreement by ${byMs} ms`, () => agreement.isReached(), bound, 1)
  }
  const atEnd = (): string | undefined => (agreement.isReached() ? undefined : summary(agreement.disagreements()))
  return { kind: 'eventually', name: 'agreement', check: () => undefined, atEnd }
}

const MAX_SHOWN = 5

function summary(disagreements: readonly string[]): string {
  const rest = disagreements.length - MAX_SHOWN
  return disagreements.slice(0, MAX_SHOWN).join('; ') + (rest > 0 ? `; and ${rest} more` : '')
}

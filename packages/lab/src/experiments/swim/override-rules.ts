import type { PeerId } from 'hearsay/core'
import {
  type Alive,
  BARE_VERSIONS,
  type Dead,
  RecordingEnv,
  type Suspect,
  Swim,
  SWIM_TAGS,
  swimOptions,
} from 'hearsay/unstable'

/** A member's state and incarnation, as carried by a message or stored by a node. */
export interface MemberAssertion {
  readonly kind: 'alive' | 'suspect' | 'dead'
  readonly incarnation: number
}

/** The incarnation numbers to test. hearsay counts from 1, whereas the paper counts from 0. */
const INCARNATIONS = [1, 2, 3, 4] as const

/** Every possible state of a live member. */
const LIVE_STATES: readonly MemberAssertion[] = INCARNATIONS.flatMap((incarnation) => [
  { kind: 'alive', incarnation },
  { kind: 'suspect', incarnation },
])

/** The member states to test: all of `LIVE_STATES`, and one dead state. */
const ALL_STATES: readonly MemberAssertion[] = [...LIVE_STATES, { kind: 'dead', incarnation: 4 }]

/** Returns whether `a` overrides `b` according to SWIM's rules (section 4.2). */
export function overrides(a: MemberAssertion, b: MemberAssertion): boolean {
  if (b.kind === 'dead') return false
  if (a.kind === 'dead') return true
  if (a.kind === 'suspect' && b.kind === 'alive') return a.incarnation >= b.incarnation
  return a.incarnation > b.incarnation
}

/** Returns the state that the SWIM layer stores after receiving these updates in order. */
export function stateAfter(received: readonly MemberAssertion[]): MemberAssertion {
  const swim = new Swim(new RecordingEnv(), swimOptions(), { node: 'me' })
  swim.start()
  for (const assertion of [{ kind: 'alive', incarnation: 1 } as const, ...received])
    swim.onMessage(OTHER, messageOf(assertion))
  const { state = 'dead', incarnation = 0 } = swim.find('other') ?? {}
  return { kind: state === 'left' ? 'dead' : state, incarnation }
}

/** Counts the update pairs that the layer handles differently from the paper's rules. */
export function countRuleViolations(): number {
  const pairs = ALL_STATES.flatMap((stored) => ALL_STATES.map((received) => ({ stored, received })))
  return pairs.filter(({ stored, received }) => {
    const expected = overrides(received, stored) ? received : stored
    return !isEqual(stateAfter([stored, received]), expected)
  }).length
}

/** Returns the number of violations of the join-semilattice laws: idempotence, commutativity and associativity. */
export function countLawViolations(): number {
  let violations = 0
  for (const a of ALL_STATES) {
    if (!isEqual(stateAfter([a, a]), stateAfter([a]))) violations++
    for (const b of ALL_STATES) {
      if (!isEqual(stateAfter([a, b]), stateAfter([b, a]))) violations++
      for (const c of ALL_STATES) if (!isEqual(joined(joined(a, b), c), joined(a, joined(b, c)))) violations++
    }
  }
  return violations
}

function joined(a: MemberAssertion, b: MemberAssertion): MemberAssertion {
  return stateAfter([a, b])
}

function isEqual(a: MemberAssertion, b: MemberAssertion): boolean {
  return a.kind === b.kind && a.incarnation === b.incarnation
}

function messageOf({ kind, incarnation }: MemberAssertion): Alive | Suspect | Dead {
  const about = { incarnation, node: 'other' }
  if (kind === 'suspect') return { ...about, tag: SWIM_TAGS.suspect, from: 'third' }
  if (kind === 'dead') return { ...about, tag: SWIM_TAGS.dead, from: 'third' }
  return { ...about, tag: SWIM_TAGS.alive, peer: OTHER, meta: new Uint8Array(0), versions: BARE_VERSIONS }
}

const OTHER = 1 as PeerId

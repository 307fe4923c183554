import { SWIM_TAGS } from '../../../../packages/hearsay/src/membership/swim/messages.ts'
import { BARE_VERSIONS } from '../../../../packages/hearsay/src/membership/swim/versions.ts'
import { SwimMachine } from '../../../support/swim-machine.ts'

/** The states of a member. `left` is a dead message from the member itself. */
export const KINDS = ['alive', 'suspect', 'dead', 'left'] as const

/** A member's state and incarnation, either as stored or as sent in a message. */
export interface MemberClaim {
  readonly kind: (typeof KINDS)[number]
  readonly incarnation: number
}

const INCARNATIONS = [0, 1, 2, 3]
/** The number of times that messages are repeated, standing in for retransmission and push-pull. */
const ROUNDS = 8

/** Every state for incarnations 0 to 3. */
export const CLAIMS: readonly MemberClaim[] = KINDS.flatMap((kind) =>
  INCARNATIONS.map((incarnation) => ({ kind, incarnation })),
)

/** The initial state of a member. */
export const START: MemberClaim = { kind: 'alive', incarnation: 0 }

/**
 * Returns whether a message overrides the stored state: SWIM section 4.2, plus memberlist's rule that a higher
 * incarnation revives a dead member.
 */
export function overrides(message: MemberClaim, stored: MemberClaim): boolean {
  const { kind, incarnation } = message
  if (kind === 'alive') return incarnation > stored.incarnation
  return !isGone(stored) && incarnation >= stored.incarnation
}

/** Creates a node that has the given state for member "a". */
export function machineWith(stored: MemberClaim): SwimMachine {
  const machine = new SwimMachine()
  const { table, random, env } = machine.context
  const row = table.add('a', machine.peer('127.0.0.2', 7946), random)
  table.setIncarnation(row, stored.incarnation)
  table.setState(row, 'alive', env.now())
  if (stored.kind !== 'alive') deliver(machine, stored)
  return machine
}

/** Delivers a message about member "a". */
export function deliver(machine: SwimMachine, { kind, incarnation }: MemberClaim): void {
  const { rules } = machine
  const about = { node: 'a', incarnation }
  if (kind === 'alive') {
    const at = machine.peer('127.0.0.2', 7946)
    rules.onAlive({ ...about, tag: SWIM_TAGS.alive, peer: at, meta: NO_META, versions: BARE_VERSIONS })
  } else if (kind === 'suspect') rules.onSuspect({ ...about, tag: SWIM_TAGS.suspect, from: 'x' })
  else rules.onDead({ ...about, tag: SWIM_TAGS.dead, from: kind === 'left' ? 'a' : 'x' })
}

/** Returns the node's state for member "a". */
export function storedClaim(machine: SwimMachine): MemberClaim {
  const { table } = machine.context
  const row = table.find('a')
  return { kind: table.state(row), incarnation: table.incarnation(row) }
}

/** Returns the winning state: the highest incarnation, then gone over suspect over alive. */
export function strongest(claims: readonly MemberClaim[]): MemberClaim {
  const rank = (b: MemberClaim): number => b.incarnation * 3 + (isGone(b) ? 2 : KINDS.indexOf(b.kind))
  return claims.reduce((best, b) => (rank(b) > rank(best) ? b : best))
}

/** Returns whether the state is dead or left. Between those two, the first to arrive wins. */
export function isGone({ kind }: MemberClaim): boolean {
  return kind === 'dead' || kind === 'left'
}

/** Returns whether every accusation refers to an incarnation that the member has announced. */
export function isPossible(messages: readonly MemberClaim[]): boolean {
  const announced = new Set(messages.filter((m) => m.kind === 'alive').map((m) => m.incarnation))
  return messages.every((m) => m.kind === 'alive' || m.incarnation === 0 || announced.has(m.incarnation))
}

/** Returns the state after delivering the messages repeatedly, cycling through the given orders. */
export function afterRepeats(orders: readonly (readonly MemberClaim[])[]): MemberClaim {
  const machine = machineWith(START)
  for (let round = 0; round < ROUNDS; round++) {
    for (const message of orders[round % orders.length] as readonly MemberClaim[]) deliver(machine, message)
  }
  return storedClaim(machine)
}

/** Returns the state after delivering each message once. */
export function afterOnce(order: readonly MemberClaim[]): MemberClaim {
  const machine = machineWith(START)
  for (const message of order) deliver(machine, message)
  return storedClaim(machine)
}

/** Formats a state for a failure message. */
export function describe({ kind, incarnation }: MemberClaim): string {
  return `${kind} ${incarnation}`
}

/** Returns whether two states are equal, treating dead and left as the same. */
export function agree(a: MemberClaim, b: MemberClaim): boolean {
  return a.incarnation === b.incarnation && (a.kind === b.kind || (isGone(a) && isGone(b)))
}

const NO_META = new Uint8Array(0)

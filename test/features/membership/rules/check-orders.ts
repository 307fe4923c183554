import {
  afterOnce,
  afterRepeats,
  agree,
  CLAIMS,
  type MemberClaim,
  storedClaim,
  describe,
  deliver,
  isGone,
  isPossible,
  machineWith,
  overrides,
  START,
  strongest,
} from './override-rules.ts'

/** The result of a series of checks. */
export interface RuleOutcome {
  /** The number of pairs or orders checked. */
  readonly tried: number
  /** The first few violations, one line each. Empty if all checks passed. */
  readonly failures: readonly string[]
}

const MAX_FAILURES = 20

/** Checks every pair of stored state and message against SWIM's override table. */
export function checkEveryPair(): RuleOutcome {
  const outcome = new Outcome()
  for (const stored of CLAIMS) {
    for (const message of CLAIMS) {
      const machine = machineWith(stored)
      deliver(machine, message)
      const expected = overrides(message, stored) ? message : stored
      const actual = storedClaim(machine)
      const isRight = actual.kind === expected.kind && actual.incarnation === expected.incarnation
      outcome.add(isRight, () => `${describe(message)} after ${describe(stored)} gives ${describe(actual)}`)
    }
  }
  return outcome
}

/**
 * Checks that up to `maxMessages` alive and suspect messages, delivered once in any order, yield the strongest state.
 */
export function checkOrdersWithoutDeaths(maxMessages: number): RuleOutcome {
  const liveClaims = CLAIMS.filter((claim) => !isGone(claim))
  return tryOrders(subsets(liveClaims, maxMessages), afterOnce)
}

/** Checks that up to `maxMessages` possible messages, repeated in any order, yield the strongest state. */
export function checkOrdersWithDeaths(maxMessages: number): RuleOutcome {
  return tryOrders(subsets(CLAIMS, maxMessages).filter(isPossible), (order) => afterRepeats([order]))
}

function tryOrders(sets: readonly MemberClaim[][], end: (order: readonly MemberClaim[]) => MemberClaim): RuleOutcome {
  const outcome = new Outcome()
  for (const set of sets) {
    const expected = strongest([START, ...set])
    for (const order of permutations(set)) {
      const actual = end(order)
      outcome.add(agree(actual, expected), () => `${order.map(describe).join(', ')} gives ${describe(actual)}`)
    }
  }
  return outcome
}

class Outcome implements RuleOutcome {
  tried = 0
  readonly failures: string[] = []

  add(isRight: boolean, text: () => string): void {
    this.tried++
    if (!isRight && this.failures.length < MAX_FAILURES) this.failures.push(text())
  }
}

function* permutations<T>(items: readonly T[]): Generator<T[]> {
  if (items.length === 0) yield []
  for (const [i, item] of items.entries()) {
    for (const rest of permutations(items.toSpliced(i, 1))) yield [item, ...rest]
  }
}

function subsets<T>(items: readonly T[], maxMessages: number): T[][] {
  let sets: T[][] = [[]]
  for (const item of items)
    sets = [...sets, ...sets.filter((set) => set.length < maxMessages).map((set) => [...set, item])]
  return sets
}

import type { ArrivalLine } from '../../index.ts'

/** An arrival with its place in the tree by which a message has spread, drawn before its name. */
export interface Branch {
  readonly label: string
  readonly arrival: ArrivalLine
}

interface Twig {
  readonly arrival: ArrivalLine
  /** What stands before it, and before those to whom it has passed the message on. */
  readonly lead: string
  readonly indent: string
}

/** Who has it from whom: each member stands below the one that brought it the message, the soonest first. */
export function arrivalTree(arrivals: readonly ArrivalLine[]): Branch[] {
  const passedOn = new Map<string, ArrivalLine[]>(arrivals.map(({ member }) => [member, []]))
  const twigs: Twig[] = []
  for (const arrival of arrivals) {
    const others = arrival.via === null ? undefined : passedOn.get(arrival.via)
    if (others === undefined) twigs.push({ arrival, lead: '', indent: '' })
    else others.push(arrival)
  }
  const branches: Branch[] = []
  for (let twig = twigs.shift(); twig !== undefined; twig = twigs.shift()) {
    const { arrival, lead, indent } = twig
    branches.push({ label: `${lead}${arrival.member}`, arrival })
    twigs.unshift(...twigsOf(passedOn.get(arrival.member) ?? [], indent))
  }
  return branches
}

function twigsOf(arrivals: readonly ArrivalLine[], indent: string): Twig[] {
  return arrivals.map((arrival, i) => {
    const isLast = i === arrivals.length - 1
    return { arrival, lead: `${indent}${isLast ? '└─ ' : '├─ '}`, indent: `${indent}${isLast ? '   ' : '│  '}` }
  })
}

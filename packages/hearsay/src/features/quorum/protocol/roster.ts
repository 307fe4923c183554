import { isSameMachine } from '../../../core/machine.ts'

/** The most voters. More would only add traffic, because five already survive the loss of two. */
export const MAX_VOTERS = 5

/** How long a machine keeps what it has promised: as long as its process, its container, its disk, or the record that it is. */
export const STORAGES = { memory: 0, container: 1, disk: 2, record: 3 } as const

/** A cluster's id has one bit for a founder without a disk, 32 for the second of its founding, and 20 random ones. */
export const CLUSTER_ID = { diskless: 0x10_0000_0000_0000, second: 0x10_0000 } as const

/** Returns when a roster's cluster was founded, by its founder's wall clock. */
export function foundedAtOf({ id }: Roster): number {
  return 1000 * Math.floor((id % CLUSTER_ID.diskless) / CLUSTER_ID.second)
}

/** A data directory, or else one process. It has at most one vote. */
export interface Machine {
  readonly id: number
  /** The name, the IP address and the full address of one of its processes. */
  readonly name: string
  readonly host: string
  readonly address: string
  /** One of {@link STORAGES}. */
  readonly storage: number
  /** The wall-clock time at which its directory was created, or its process started, in milliseconds. */
  readonly createdAt: number
  readonly isWitness: boolean
}

/** A machine that votes. */
export interface Voter extends Machine {
  /** The number of the first roster since which it has voted without a break. */
  readonly since: number
}

/** The decision to go on without the missing members of all earlier views. */
export interface Takeover {
  /** The views with a lower number are the earlier ones. */
  readonly below: number
  /** The machines that were present. */
  readonly survivors: readonly number[]
  /** The groups of their processes. A copy of one of their directories has another. */
  readonly groups: readonly string[]
}

/** An agreed list of voters. */
export interface Roster {
  /** Identifies the cluster that the voters belong to. It is 0 until one is founded. The lower of two ids prevails. */
  readonly id: number
  readonly number: number
  /** Oldest first. */
  readonly voters: readonly Voter[]
  /** The lowest number that a map's next view may have. Each forced change raises it, and gives its roster that number. */
  readonly floor: number
  /** The last roster that the latest forced change knew. One between this number and `floor` belongs to another side. */
  readonly forcedFrom: number
  readonly takeover?: Takeover | undefined
  /** The copies from views with a lower number are lost, because members that are gone may have changed their keys. */
  readonly lostBelow: number
}

/** The roster of a node that knows no cluster. */
export const NO_ROSTER: Roster = { id: 0, number: 0, voters: [], floor: 0, forcedFrom: 0, lostBelow: 0 }

/** A machine that could vote. */
export interface Candidate extends Machine {
  readonly zone: string
  /** How unfit the machine is, such as one that is leaving. Only the fittest vote. */
  readonly unfitness: number
}

/** Returns whether some machines are more than half of the voters. */
export function isMajority({ voters }: Roster, machines: ReadonlySet<number>): boolean {
  return 2 * voters.filter(({ id }) => machines.has(id)).length > voters.length
}

/** Returns whether a later roster gives up the copies that a member had under an earlier one. */
export function discardsCopies(earlier: Roster, { id, floor, forcedFrom, lostBelow, takeover }: Roster): boolean {
  if (id !== earlier.id || floor <= earlier.floor) return false
  const hasGoneOn = earlier.number > forcedFrom && floor !== takeover?.below // a takeover has its own warning
  return lostBelow > earlier.lostBelow || hasGoneOn
}

/**
 * Returns the one of two voters that may go on when the other is silent: the older one with a disk. A machine without a
 * disk could vanish with the only copy of what it has changed alone, so the other could never know that its copy is current.
 */
export function tieBreakerOf({ voters }: Roster): Voter | undefined {
  return voters.length === 2 ? voters.find(({ storage }) => storage === STORAGES.disk) : undefined
}

/**
 * Returns who should vote, oldest first. The voters are spread over zones and hosts, and their number is odd unless it is
 * two. Witnesses are fewer than half of them. The result is empty if no candidate can hold keys.
 */
export function chooseVoters(current: readonly Voter[], candidates: readonly Candidate[]): Machine[] {
  const best = Math.min(...candidates.flatMap(({ isWitness, unfitness }) => (isWitness ? [] : unfitness)))
  const holders = candidates.filter(({ isWitness, unfitness }) => !isWitness && unfitness === best)
  const pool = [...holders, ...candidates.filter(({ isWitness, unfitness }) => isWitness && unfitness === 0)]
  const hosts = pool.filter((one, i) => pool.findIndex((other) => isSameMachine(one, other)) === i).length
  const room = Math.min(hosts > 2 ? hosts : pool.length, 2 * holders.length - 1, MAX_VOTERS)
  const size = room === 2 ? 2 : room - 1 + (room % 2)
  const chosen: Candidate[] = []
  const rank = (one: Candidate): number[] => [
    Number(one.isWitness && 2 * (chosen.filter(({ isWitness }) => isWitness).length + 1) > size),
    chosen.filter((other) => isSameMachine(one, other)).length,
    chosen.filter(({ zone }) => zone === one.zone).length,
    Number(!current.some(({ id }) => id === one.id)),
    Number(one.isWitness),
    -one.storage,
  ]
  const compare = (a: Candidate, b: Candidate): number => {
    const theirs = rank(b)
    return rank(a).reduce((order, value, i) => order || value - (theirs[i] as number), 0) || byAge(a, b)
  }
  while (chosen.length < size) chosen.push(pool.sort(compare).shift() as Candidate)
  return chosen.sort(byAge)
}

/** Returns whether a roster already has these voters. A deploy changes only the names and ports, which does not count. */
export function hasVoters({ voters }: Roster, machines: readonly Machine[]): boolean {
  const isSame = ({ id, isWitness }: Machine): boolean =>
    voters.some((voter) => voter.id === id && voter.isWitness === isWitness)
  return voters.length === machines.length && machines.every(isSame)
}

function byAge(a: Machine, b: Machine): number {
  return a.createdAt - b.createdAt || (a.host === b.host ? a.id - b.id : a.host < b.host ? -1 : 1)
}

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

/** Returns whether a voter is a record, which only answers, and never acts by itself. */
export function isRecord({ storage }: Pick<Machine, 'storage'>): boolean {
  return storage === STORAGES.record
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

/** Returns whether a roster already has these voters. A deploy changes only the names and ports, which does not count. */
export function hasVoters({ voters }: Roster, machines: readonly Machine[]): boolean {
  const isSame = ({ id, isWitness }: Machine): boolean =>
    voters.some((voter) => voter.id === id && voter.isWitness === isWitness)
  return voters.length === machines.length && machines.every(isSame)
}

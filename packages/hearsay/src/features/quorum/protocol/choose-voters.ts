import { isSameMachine } from '../../../core/machine.ts'
import { type Machine, MAX_VOTERS, STORAGES, type Voter } from './roster.ts'

/** The sizes of a roster with a record, best first. */
const SIZES_WITH_RECORD = [5, 3] as const

/** A machine that could vote. */
export interface Candidate extends Machine {
  readonly zone: string
  /** How unfit the machine is, such as one that is leaving. Only the fittest vote. */
  readonly unfitness: number
  /** See `Status.isLeaseOnly`. */
  readonly isLeaseOnly: boolean
  /** The id of the record that all of its processes can use, or 0. */
  readonly record: number
}

/**
 * Returns who should vote, oldest first, and the record last. The voters are spread over zones and hosts, and their number
 * is odd unless it is two. Witnesses are fewer than half of them. The result is empty if no candidate can hold keys.
 */
export function chooseVoters(current: readonly Voter[], offers: readonly Candidate[]): Machine[] {
  const candidates = withLeaseOnlyWitnesses(offers)
  const best = Math.min(...candidates.flatMap(({ isWitness, unfitness }) => (isWitness ? [] : unfitness)))
  const holders = candidates.filter(({ isWitness, unfitness }) => !isWitness && unfitness === best)
  const pool = [...holders, ...candidates.filter(({ isWitness, unfitness }) => isWitness && unfitness === 0)]
  const hosts = countHosts(pool)
  const room = Math.min(hosts > 2 ? hosts : pool.length, 2 * holders.length - 1, MAX_VOTERS)
  const machines = pick(current, pool, room === 2 ? 2 : room - 1 + (room % 2))
  if (holders.every(({ record }) => record === 0)) return machines

  // The record votes only if that gives more voters, or keeps a host or a zone from having half of them.
  for (const size of SIZES_WITH_RECORD) {
    if (machines.length === size && isBalanced(machines, size, holders)) return machines
    if (Math.min(room, holders.length) < size - 1) continue
    const others = pick(current, holders, size - 1)
    const { record } = others[0] as Candidate
    const isUsable = record !== 0 && others.every((one) => one.record === record)
    if (isUsable && isBalanced(others, size, holders)) return [...others, recordWith(record)]
  }
  return machines
}

/**
 * With fewer than three hosts, the loss of one can stop the quorum. That must be a host with keys, so the machines that only
 * need a lease are then mere witnesses.
 */
function withLeaseOnlyWitnesses(candidates: readonly Candidate[]): readonly Candidate[] {
  const fit = candidates.filter(({ unfitness }) => unfitness === 0)
  const hasKeeper = fit.some(({ isWitness, isLeaseOnly }) => !isWitness && !isLeaseOnly)
  if (!hasKeeper || countHosts(fit) > 2) return candidates
  return candidates.map((one) => (one.isLeaseOnly ? { ...one, isWitness: true } : one))
}

function countHosts(machines: readonly Candidate[]): number {
  return machines.filter((one, i) => machines.findIndex((other) => isSameMachine(one, other)) === i).length
}

/** Returns some candidates, oldest first. */
function pick(current: readonly Voter[], candidates: readonly Candidate[], size: number): Candidate[] {
  const pool = [...candidates]
  const chosen: Candidate[] = []
  const rank = (one: Candidate): number[] => [
    Number(one.isWitness && 2 * (chosen.filter(({ isWitness }) => isWitness).length + 1) > size),
    chosen.filter((other) => isSameMachine(one, other)).length,
    chosen.filter(({ zone }) => zone === one.zone).length,
    Number(one.isLeaseOnly),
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

/** Returns whether a roster of a size outlasts any host or zone, unless that has all machines with keys. */
function isBalanced(machines: readonly Candidate[], size: number, holders: readonly Candidate[]): boolean {
  const isSameZone = (a: Candidate, b: Candidate): boolean => a.zone === b.zone
  const outlasts = (isLost: (other: Candidate) => boolean): boolean =>
    holders.every(isLost) || 2 * machines.filter(isLost).length < size
  return machines.every(
    (one) => outlasts((other) => isSameMachine(one, other)) && outlasts((other) => isSameZone(one, other)),
  )
}

/** Any member can propose the record, so its entry depends only on its id. */
function recordWith(id: number): Machine {
  return { id, name: 'record', host: '', address: '', storage: STORAGES.record, createdAt: 0, isWitness: true }
}

function byAge(a: Machine, b: Machine): number {
  return a.createdAt - b.createdAt || (a.host === b.host ? a.id - b.id : a.host < b.host ? -1 : 1)
}

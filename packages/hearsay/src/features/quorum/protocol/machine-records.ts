import { STORAGES } from './roster.ts'

/** The most machines that a ledger records. */
export const MAX_MACHINES = 4096
/** A ledger keeps at least this many machines that are gone, so that every map learns of them. */
const MIN_GONE = 32

/**
 * The part that a machine has in its cluster. Only a process that a quorum has answered changes it.
 *
 * - `active`: it serves, or did when a quorum last knew. A group without a quorum needs a replacement for it.
 * - `away`: it has left or is silent. Maps still wait for the keys that only it has.
 * - `gone`: it has been given up, with its keys. If it returns, it is `active` again, without them.
 */
export const PRESENCES = { active: 0, away: 1, gone: 2 } as const

/** The cluster's record of one machine. */
export interface MachineRecord {
  readonly id: number
  /** Each change gets a higher version than all records of its ledger. */
  readonly version: number
  /** One of {@link PRESENCES}. */
  readonly presence: number
  /** One of {@link STORAGES}. */
  readonly storage: number
  /** Whether a `join` name has listed it. It is never cleared, and matters only for a disk. */
  readonly isListed: boolean
  /** The name of its member if that is a witness which has voted, and otherwise empty. */
  readonly witness: string
}

/** The machines of a cluster. Merging two tables keeps the later record of each machine. */
export class MachineRecords {
  readonly #byId = new Map<number, MachineRecord>()
  readonly #onChange: () => void

  constructor(onChange: () => void) {
    this.#onChange = onChange
  }

  /** All records, in the same order on every member. */
  get sorted(): MachineRecord[] {
    return [...this.#byId.values()].sort((a, b) => a.id - b.id)
  }

  /** The machines that have not been given up. */
  get remaining(): MachineRecord[] {
    return [...this.#byId.values()].filter(({ presence }) => presence !== PRESENCES.gone)
  }

  get(id: number): MachineRecord | undefined {
    return this.#byId.get(id)
  }

  isGone(id: number): boolean {
    return this.#byId.get(id)?.presence === PRESENCES.gone
  }

  /** Changes a machine's record. */
  write(record: Omit<MachineRecord, 'version'>): void {
    const highest = this.#byId.values().reduce((max, { version }) => Math.max(max, version), 0)
    this.merge([{ ...record, version: highest + 1 }])
  }

  merge(records: readonly MachineRecord[]): void {
    let hasChanged = false
    for (const record of records) {
      const known = this.#byId.get(record.id)
      if (known !== undefined && compareRecords(record, known) <= 0) continue
      this.#byId.set(record.id, record)
      hasChanged = true
    }
    if (!hasChanged) return
    this.#trim()
    this.#onChange()
  }

  clear(): void {
    this.#byId.clear()
    this.#onChange()
  }

  /** Forgets the machines that have been gone for longest. Any loss of machines that a cluster survives fits. */
  #trim(): void {
    const remaining = this.remaining.length
    const room = Math.min(remaining + Math.max(MIN_GONE, 2 * remaining), MAX_MACHINES)
    if (this.#byId.size <= room) return
    const byWorth = this.sorted.sort((a, b) => a.presence - b.presence || b.version - a.version)
    for (const { id } of byWorth.slice(room)) this.#byId.delete(id)
  }
}

/** Returns whether a machine's votes and keys end with its process or its container. */
export function isDiskless({ storage }: Pick<MachineRecord, 'storage'>): boolean {
  return storage < STORAGES.disk
}

/** Orders two records of one machine. Of two concurrent changes, the one that gives up less prevails. */
function compareRecords(a: MachineRecord, b: MachineRecord): number {
  const byName = Number(a.witness > b.witness) - Number(a.witness < b.witness)
  const byDetails = Number(a.isListed) - Number(b.isListed) || a.storage - b.storage || byName
  return a.version - b.version || b.presence - a.presence || byDetails
}

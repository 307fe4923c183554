import { formatHostPort, parseAddress } from 'hearsay-common'
import type { Keyring } from '../../transport/keyring.ts'

/** The low part of a cluster id is random. The high part is the second in which the cluster was started. */
const RANDOM_RANGE = 2 ** 20
/** A stamp names this many members. Each new one rewrites the stamps on the disk. */
const MAX_MEMBERS = 8
/** For this long, a cluster that was started after some data was last used may be that data's own, started again. */
const YOUNG_MS = 3_600_000

/** Tells which cluster some data on a disk belongs to, and how its node reached that cluster. */
export interface ClusterStamp {
  readonly id: number
  /** The wall-clock time of the stamp, in milliseconds. */
  readonly at: number
  readonly label: string
  /** The fingerprints of the keys. */
  readonly keys: readonly string[]
  readonly seeds: readonly string[]
  /** Some members, in the forms in which a seed would name them. */
  readonly members: readonly string[]
}

/** The interface that a {@link ClusterId} needs from its node. */
export interface ClusterIdContext {
  readonly instance: number
  readonly label: string | undefined
  readonly keyring: Keyring | undefined
  /** Returns the entries of the option `join`, apart from the node itself. */
  readonly seeds: () => readonly string[]
  readonly wallClock: () => number
  /** Resolves when the node is in a cluster, or has closed. */
  readonly joined: () => Promise<void>
}

/**
 * Identifies a cluster across restarts, like Elasticsearch's cluster UUID. The node that starts a cluster chooses the id,
 * and member lists carry it. When two clusters merge, or data returns from a disk, the oldest id wins. See README.md.
 */
export class ClusterId {
  /** 0 until it is known. */
  value = 0
  readonly #context: ClusterIdContext
  readonly #listeners = new Set<() => void>()
  readonly #members = new Set<string>()

  constructor(context: ClusterIdContext) {
    this.#context = context
    context.keyring?.onChange(() => this.#emit())
  }

  get stamp(): ClusterStamp {
    const { label = '', keyring, seeds, wallClock } = this.#context
    const keys = keyring?.fingerprints ?? []
    return { id: this.value, at: wallClock(), label, keys, seeds: seeds(), members: [...this.#members] }
  }

  /** Calls `listener` whenever {@link stamp} has changed. Returns a function that ends that. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Call it when this node starts a cluster. */
  found(): void {
    const { wallClock, instance } = this.#context
    const seconds = Math.min(Math.max(1, Math.ceil(wallClock() / 1000)), 2 ** 32)
    this.merge(seconds * RANDOM_RANGE + (instance % RANDOM_RANGE))
  }

  onMember(name: string, address: string): void {
    if (this.#members.size >= 2 * MAX_MEMBERS || this.#members.has(address)) return
    for (const seed of seedsNaming(name, address)) this.#members.add(seed)
    this.#emit()
  }

  merge(id: number): void {
    if (!Number.isSafeInteger(id) || id <= 0 || (this.value > 0 && this.value <= id)) return
    this.value = id
    this.#emit()
  }

  /** Returns whether the node has seeds, and none of them is `known`. */
  hasOtherSeeds(known: readonly string[]): boolean {
    const seeds = this.#context.seeds()
    return seeds.length > 0 && !seeds.some((seed) => known.includes(seed))
  }

  /** Returns whether the node now has wholly other seeds or keys, or another label, than when it wrote some data. */
  hasMoved(saved: ClusterStamp): boolean {
    return Object.values(this.#changesSince(saved)).includes(true)
  }

  /** Resolves with whether some data belongs to this node's cluster. If the node has moved, that is known once it has joined. */
  async admits(saved: ClusterStamp): Promise<boolean> {
    if (this.hasMoved(saved)) {
      await this.#context.joined()
      const { label, keys, seeds } = this.#changesSince(saved)
      const hadCompany = saved.seeds.length + saved.members.length > 0
      const isReplaced = label || (keys && seeds && saved.keys.length > 0 && hadCompany)
      const startedAt = 1000 * Math.floor(this.value / RANDOM_RANGE)
      // Hosts that get a new key one by one run their old cluster for a while beside the new one.
      const isLater = seeds ? startedAt >= saved.at : this.value > saved.id
      const isSuccessor = !isReplaced && isLater && this.#context.wallClock() - startedAt < YOUNG_MS
      // A node that stopped before it was ready has no id, but has shared data with the members that it met.
      const isKnown = saved.id > 0 || (isReplaced && saved.members.length > 0)
      if (isKnown && this.value > 0 && saved.id !== this.value && !isSuccessor) return false
    }
    this.merge(saved.id)
    return true
  }

  #changesSince(saved: ClusterStamp): Record<'label' | 'keys' | 'seeds', boolean> {
    const { label, keys } = this.stamp
    return {
      label: saved.label !== label,
      keys: keys.length + saved.keys.length > 0 && !keys.some((key) => saved.keys.includes(key)),
      seeds: this.hasOtherSeeds([...saved.seeds, ...saved.members]),
    }
  }

  #emit(): void {
    for (const listener of this.#listeners) listener()
  }
}

/** Returns a stamp that was read from a disk, or undefined if it has the wrong shape. */
export function toStamp(value: unknown): ClusterStamp | undefined {
  const { id, at, label, keys, seeds, members } = Object(value) as Partial<ClusterStamp>
  const hasLists = [keys, seeds, members].every((list) => Array.isArray(list))
  return Number.isSafeInteger(id) && Number.isFinite(at) && typeof label === 'string' && hasLists
    ? (value as ClusterStamp)
    : undefined
}

/** Returns the seeds that lead to a member: its address, and its name as a host name. */
export function seedsNaming(name: string, address: string): string[] {
  return [address, formatHostPort(name, parseAddress(address).port)]
}

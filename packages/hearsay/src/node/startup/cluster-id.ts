import { formatHostPort, parseAddress } from 'hearsay-common'
import type { Keyring } from '../../transport/keyring.ts'

/** The range of a cluster id's low part, which is random. The high part is the second in which the cluster started. */
const RANDOM_RANGE = 2 ** 20
/** The maximum number of nodes that this node remembers as possible founders of its cluster. */
const MAX_FOUNDERS = 1024

/**
 * Saved with data on a disk. Records which cluster the data belongs to, and the label, keys and seeds with which the
 * node reached that cluster.
 */
export interface ClusterStamp {
  readonly id: number
  readonly label: string
  /** The fingerprints of the keys. */
  readonly keys: readonly string[]
  readonly seeds: readonly string[]
  /** Whether the node has met another member. */
  readonly hasMembers: boolean
}

/** The interface that a {@link ClusterId} needs from its node. */
export interface ClusterIdContext {
  readonly instance: number
  readonly label: string | undefined
  readonly keyring: Keyring | undefined
  /** Returns the entries of the option `join`. */
  readonly seeds: () => readonly string[]
  readonly isSelf: (seed: string) => boolean
  readonly wallClock: () => number
  /** Resolves when the node is in a cluster, or has closed. */
  readonly joined: () => Promise<void>
}

/**
 * Identifies a cluster across restarts, like Elasticsearch's cluster UUID. The node that starts a cluster chooses the
 * id, which spreads with the member lists that nodes exchange. When two clusters merge, or a node loads data that was
 * saved with another id, the oldest id wins. See README.md.
 */
export class ClusterId {
  /** The cluster's id, or 0 until it is known. */
  value = 0
  readonly #context: ClusterIdContext
  readonly #listeners = new Set<() => void>()
  /**
   * The possible founders of a new cluster: this node, and the peers that it has seen waiting for a cluster. Each entry
   * is the low part of the id that the founder would choose, so a cluster's id shows whether one of them started it.
   */
  readonly #founders = new Set<number>()
  #hasMembers = false

  constructor(context: ClusterIdContext) {
    this.#context = context
    this.onWaiting(context.instance)
    context.keyring?.onChange(() => this.#emit())
  }

  get stamp(): ClusterStamp {
    const { label = '', keyring, seeds } = this.#context
    const keys = keyring?.fingerprints ?? []
    return { id: this.value, label, keys, seeds: seeds(), hasMembers: this.#hasMembers }
  }

  /** Calls `listener` whenever {@link stamp} has changed. Returns a function that removes the listener. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Chooses an id for a new cluster. Call it when this node starts a cluster. */
  found(): void {
    const { wallClock, instance } = this.#context
    const seconds = Math.min(Math.max(1, Math.ceil(wallClock() / 1000)), 2 ** 32)
    this.merge(seconds * RANDOM_RANGE + (instance % RANDOM_RANGE))
  }

  /** Records a node that has no cluster yet as a possible founder of a new cluster. */
  onWaiting(instance: number): void {
    if (this.#founders.size < MAX_FOUNDERS) this.#founders.add(instance % RANDOM_RANGE)
  }

  onMember(): void {
    if (this.#hasMembers) return
    this.#hasMembers = true
    this.#emit()
  }

  merge(id: number): void {
    if (!Number.isSafeInteger(id) || id <= 0 || (this.value > 0 && this.value <= id)) return
    this.value = id
    this.#emit()
  }

  /**
   * Returns whether all seeds have been replaced, so that no current seed is in `known`. The node's own address is
   * ignored only if both lists have two more seeds. Otherwise, replacing or adding a single server would count.
   */
  hasOtherSeeds(known: readonly string[]): boolean {
    const { seeds, isSelf } = this.#context
    const isLong = [seeds(), known].every((list) => list.filter((seed) => !isSelf(seed)).length >= 2)
    const current = seeds().filter((seed) => !isLong || !isSelf(seed))
    return current.length > 0 && known.length > 0 && !current.some((seed) => known.includes(seed))
  }

  /**
   * Returns which setting has been replaced since the stamp `saved` was written, or undefined if none has. Adding a key
   * or a seed to a node that had none does not count as a replacement.
   */
  replacedSince(saved: ClusterStamp): 'label' | 'key' | 'seeds' | undefined {
    const { label, keys } = this.stamp
    if (saved.label !== label) return 'label'
    if (saved.keys.length > 0 && !keys.some((key) => saved.keys.includes(key))) return 'key'
    return this.hasOtherSeeds(saved.seeds) ? 'seeds' : undefined
  }

  /**
   * Returns whether the node may now be in another cluster than the one in `saved`, because its label, keys or seeds
   * have been replaced. If so, {@link admits} waits until the node has joined a cluster.
   */
  hasMoved(saved: ClusterStamp): boolean {
    return saved.id > 0 && this.replacedSince(saved) !== undefined
  }

  /**
   * Resolves with whether this node may use the data that was saved with the stamp `saved`.
   *
   * If the node's label, keys and seeds have not been replaced, the result is true. Otherwise the node must have joined
   * the cluster that wrote the data. If only the seeds were replaced, the node may also be in a new cluster that was
   * started by this node, or by a peer that it has seen waiting for a cluster.
   */
  async admits(saved: ClusterStamp): Promise<boolean> {
    if (this.hasMoved(saved)) {
      await this.#context.joined()
      const isNew = this.replacedSince(saved) === 'seeds' && this.#founders.has(this.value % RANDOM_RANGE)
      if (this.value > 0 && this.value !== saved.id && !isNew) return false // a cluster of Serf agents has no id
    }
    this.merge(saved.id)
    return true
  }

  #emit(): void {
    for (const listener of this.#listeners) listener()
  }
}

/** Returns a stamp that was read from a disk, or undefined if it has the wrong shape. */
export function toStamp(value: unknown): ClusterStamp | undefined {
  const { id, label, keys, seeds } = Object(value) as Partial<ClusterStamp>
  const hasLists = [keys, seeds].every((list) => Array.isArray(list))
  return Number.isSafeInteger(id) && typeof label === 'string' && hasLists ? (value as ClusterStamp) : undefined
}

/** Returns the two ways in which a seed can refer to a member: by its address, or by its name used as a host name. */
export function seedsNaming(name: string, address: string): string[] {
  return [address, formatHostPort(name, parseAddress(address).port)]
}

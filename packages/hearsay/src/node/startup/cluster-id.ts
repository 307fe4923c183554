import { formatHostPort, parseAddress } from 'hearsay-common'
import type { Keyring } from '../../transport/keyring.ts'

/** The low part of a cluster id is random. The high part is the second in which the cluster was started. */
const RANDOM_RANGE = 2 ** 20
/** A stamp names this many members. Each new one rewrites the stamps on the disk. */
const MAX_MEMBERS = 8

/** Tells which cluster some data on a disk belongs to, and how its node reached that cluster. */
export interface ClusterStamp {
  readonly id: number
  readonly label: string
  /** The fingerprints of the keys. */
  readonly keys: readonly string[]
  /** The seeds, and some members in the form in which a seed would name them. */
  readonly seeds: readonly string[]
}

/** The interface that a {@link ClusterId} needs from its node. */
export interface ClusterIdContext {
  readonly instance: number
  readonly label: string | undefined
  readonly keyring: Keyring | undefined
  seeds(): readonly string[]
  wallClock(): number
  /** Resolves when the node is in a cluster, or has closed. */
  joined(): Promise<void>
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
  /** The ids of the data that waits to be admitted. */
  readonly #unverified: number[] = []
  readonly #members = new Set<string>()
  #hasFounded = false

  constructor(context: ClusterIdContext) {
    this.#context = context
    context.keyring?.onChange(() => this.#emit())
  }

  get stamp(): ClusterStamp {
    const { label = '', keyring, seeds } = this.#context
    return { id: this.value, label, keys: keyring?.fingerprints ?? [], seeds: [...seeds(), ...this.#members] }
  }

  /** The entries of the option `join`. */
  get seeds(): readonly string[] {
    return this.#context.seeds()
  }

  /** Calls `listener` whenever {@link stamp} has changed. Returns a function that ends that. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Call it when this node starts a cluster. It continues the one that its data is from. */
  found(): void {
    const { wallClock, instance } = this.#context
    this.#hasFounded = true
    for (const id of this.#unverified) this.merge(id)
    const seconds = Math.min(Math.max(1, Math.floor(wallClock() / 1000)), 2 ** 32)
    if (this.value === 0) this.merge(seconds * RANDOM_RANGE + (instance % RANDOM_RANGE))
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

  /** Returns whether the node now has wholly other seeds or keys, or another label, than when it wrote some data. */
  hasMoved(saved: ClusterStamp): boolean {
    const { label, keys } = this.stamp
    const hasSameKey = keys.length + saved.keys.length === 0 || keys.some((key) => saved.keys.includes(key))
    return saved.label !== label || !hasSameKey || this.hasOtherSeeds(saved.seeds)
  }

  /** Returns whether the node has seeds, and none of them is `known`. */
  hasOtherSeeds(known: readonly string[]): boolean {
    return this.seeds.length > 0 && !this.seeds.some((seed) => known.includes(seed))
  }

  /** Resolves with whether some data belongs to this node's cluster. If the node has moved, that is known once it has joined. */
  async admits(saved: ClusterStamp): Promise<boolean> {
    if (this.hasMoved(saved)) {
      this.#unverified.push(saved.id)
      await this.#context.joined()
      const isKnown = saved.id > 0 && this.value > 0
      if (isKnown && saved.id !== this.value && !this.#hasFounded) return false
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
  const areTexts = (list: unknown): boolean => Array.isArray(list) && list.every((item) => typeof item === 'string')
  return Number.isSafeInteger(id) && typeof label === 'string' && areTexts(keys) && areTexts(seeds)
    ? (value as ClusterStamp)
    : undefined
}

/** Returns the seeds that lead to a member: its address, and its name as a host name. */
export function seedsNaming(name: string, address: string): string[] {
  return [address, formatHostPort(name, parseAddress(address).port)]
}

import type { HearsayNode } from 'hearsay'
import type { Write } from './import.ts'
import type { KubeSlice } from './objects.ts'
import { SYNCED_AT } from './slices.ts'

/**
 * An annotation that identifies the agent that last wrote a slice. Its value is `COUNT NAME`: the number of live
 * members that the agent sees, then the agent's name.
 */
const IMPORTER = 'hearsay/importer'

/** Another agent that imports services into the same Kubernetes cluster as this agent, but is unreachable by gossip. */
export interface Rival {
  readonly name: string
  /**
   * Whether the rival takes precedence over this agent. The importer that sees more live members wins. In a tie, the
   * name that sorts first wins.
   */
  readonly isPreferred: boolean
}

/** Detects other importers on the far side of a network partition, by watching their EndpointSlices. */
export class Rivals {
  readonly #node: Pick<HearsayNode, 'name' | 'member' | 'members'>
  readonly #silenceMs: number
  /**
   * For each importer, the latest sync time that it has written to an EndpointSlice. Undefined before the first
   * `observe()`.
   */
  #latest: ReadonlyMap<string, string> | undefined
  readonly #active = new Map<string, { readonly members: number; readonly until: number }>()

  /**
   * Creates the detector.
   * @param silenceMs - A rival that writes nothing for this long is forgotten. The value must exceed the interval at
   *   which importers renew their slices.
   */
  constructor(node: Pick<HearsayNode, 'name' | 'member' | 'members'>, silenceMs: number) {
    this.#node = node
    this.#silenceMs = silenceMs
  }

  /** Returns the rivals, given the current slices. */
  observe(slices: readonly KubeSlice[], now: number): Rival[] {
    const latest = new Map<string, string>()
    const isOutOfReach = (name: string): boolean => (this.#node.member(name)?.status ?? 'failed') === 'failed'
    for (const { metadata } of slices) {
      const [, members, name] = /^(\d+) (.+)$/.exec(metadata.annotations?.[IMPORTER] ?? '') ?? []
      const syncedAt = metadata.annotations?.[SYNCED_AT] ?? ''
      if (name === undefined || syncedAt <= (latest.get(name) ?? '')) continue
      latest.set(name, syncedAt)
      if (this.#latest !== undefined && syncedAt > (this.#latest.get(name) ?? ''))
        this.#active.set(name, { members: Number(members), until: now + this.#silenceMs })
    }
    this.#latest = latest
    for (const [name, { until }] of this.#active) if (now >= until || !isOutOfReach(name)) this.#active.delete(name)
    return [...this.#active].map(([name, { members }]) => ({
      name,
      isPreferred: members === this.liveCount ? name < this.#node.name : members > this.liveCount,
    }))
  }

  /** The number of live members, including this agent. */
  get liveCount(): number {
    return this.#node.members().filter(({ status }) => status === 'alive' || status === 'suspect').length
  }

  /** Adds this agent's name, as an annotation, to each write that sets a slice's sync time. */
  sign(writes: readonly Write[]): Write[] {
    const importer = `${this.liveCount} ${this.#node.name}`
    return writes.map(({ object: { metadata, ...rest }, ...write }) => {
      const isConfirmed = metadata.annotations?.[SYNCED_AT] !== undefined
      const annotations = { ...metadata.annotations, [IMPORTER]: importer }
      return { ...write, object: { ...rest, metadata: isConfirmed ? { ...metadata, annotations } : metadata } }
    })
  }
}

import type { ValueProblem } from './events.ts'
import type { ReplicaSurvey } from './replica-survey.ts'
import { type ValuePeer, withFewestTries } from './value-peers.ts'
import type { ValueSync } from './value-sync.ts'

/**
 * Brings a replica up to date by fetching the state of one synced peer. If the replica has never seen a synced peer, it
 * fetches from all peers instead. If it has seen one but none is available now, it waits, because fetching from
 * unsynced peers could make the value look empty.
 */
export class CatchUp {
  readonly #value: ValueSync
  readonly #newSearch: () => ReplicaSurvey
  readonly #since: number
  #search: ReplicaSurvey
  #departures: number
  #hasSynced = false

  constructor(value: ValueSync, newSearch: () => ReplicaSurvey) {
    this.#value = value
    this.#newSearch = newSearch
    this.#search = newSearch()
    this.#since = this.#search.since
    this.#departures = value.peers.departures
  }

  /**
   * The names of the members that this replica still needs to hear from to finish its first sync. Empty once it has
   * synced.
   */
  get missing(): readonly string[] {
    return this.#value.isSynced || this.#hasSynced ? [] : this.#search.missing
  }

  /** Why the replica cannot catch up: the peers' states cannot be merged, or the peers that had the state are gone. */
  get problem(): ValueProblem | 'source-lost' | undefined {
    const remaining = this.#remaining
    const isStuck =
      this.#search.isComplete && this.missing.length === 0 && remaining.every(({ problem }) => problem !== undefined)
    if (!isStuck || remaining.length > 0) return isStuck ? remaining[0]?.problem : undefined
    return !this.#hasSynced && this.#value.lacksSyncedState && this.#syncedPeers.length === 0
      ? 'source-lost'
      : undefined
  }

  /**
   * Sends the next requests, and returns whether the replica has caught up. Catching up includes fetching the peers'
   * drafts (updates that have no writer id yet). A replica must therefore not wait for catch-up before it publishes its
   * own draft, or two replicas could deadlock.
   * @param isPeriodic - Whether a timer caused the call, rather than a message.
   */
  step(isPeriodic: boolean): boolean {
    const value = this.#value
    this.#hasSynced ||= this.#sync()
    if (!this.#hasSynced) return false
    value.knowsLenders = true
    const drafting = value.peers.live.filter(({ isDraftMissing, tries }) => isDraftMissing && tries <= 1)
    for (const peer of drafting) if (isPeriodic || !peer.hasDraft) value.pull(peer)
    return drafting.length === 0
  }

  #sync(): boolean {
    const value = this.#value
    if (value.pulledFromSynced > this.#since) return true
    if (value.peers.departures !== this.#departures) {
      // the departed replica may have handed its state to a member that has responded already
      this.#departures = value.peers.departures
      this.#search = this.#newSearch()
    }
    const sources = this.#remaining.filter(({ isSynced, problem }) => isSynced && problem === undefined)
    if (sources.every(({ tries }) => tries > 1)) this.#search.poll()
    if (sources.length > 0) {
      if (!sources.some((peer) => value.isExchanging(peer))) value.pull(withFewestTries(sources))
      return false
    }
    if (!this.#search.isComplete) return false
    for (const peer of this.#remaining) value.pull(peer)
    if (value.lacksSyncedState) for (const peer of this.#syncedPeers) value.pull(peer)
    return this.#remaining.length === 0 && !value.lacksSyncedState && this.missing.length === 0
  }

  get #syncedPeers(): ValuePeer[] {
    return this.#value.peers.live.filter(({ isSynced, problem }) => isSynced && problem === undefined)
  }

  get #remaining(): ValuePeer[] {
    return this.#search.found.filter(({ pulled }) => pulled < this.#search.since)
  }
}

import { freePorts } from '../support/free-ports.ts'
import { waitUntil } from '../support/wait-until.ts'
import { HearsayParty } from './hearsay-party.ts'
import { GOSSIP_LIMIT_MS } from './mixed-cluster.ts'
import type { Party } from './party.ts'
import { SerfParty } from './serf-party.ts'

/** Between two events, ms. All that may be under way at once fits into the 512 that Serf remembers. */
const EVENT_MS = 250
const NOTHING = new Uint8Array(0)

/** A place in the cluster: whoever runs there has its name and its port. */
interface Place {
  readonly name: string
  readonly port: number
  readonly controlPort: number
  party: Party
}

/** An event, and who was there to hear it. */
interface Sent {
  readonly name: string
  readonly to: readonly Party[]
}

/** An agent has said that a member failed. */
interface Accusation {
  readonly by: Party
  readonly member: string
}

/** A cluster of agents that are replaced by those of the other program, one after the other, while events go on. */
export class ReplacedAgents {
  readonly #program: string
  readonly #places: Place[] = []
  /** Everybody who ever was there. */
  readonly #parties: Party[] = []
  readonly #sent: Sent[] = []
  readonly #accused: Accusation[] = []
  #missedLeaves = 0
  /** Until when the journals have been searched for accusations. */
  #judgedAt = performance.now()
  /** Whoever is about to leave is told nothing more. */
  #isLeaving: Party | undefined
  #stream: NodeJS.Timeout | undefined
  #fault: unknown

  private constructor(program: string) {
    this.#program = program
  }

  /** Starts so many Serf agents. From then on somebody sends an event all the time. */
  static async start(program: string, count: number): Promise<ReplacedAgents> {
    const cluster = new ReplacedAgents(program)
    try {
      const ports = await freePorts(2 * count)
      for (let i = 0; i < count; i++) {
        const [port, controlPort] = [ports[2 * i] as number, ports[2 * i + 1] as number]
        const place = { name: `agent-${i + 1}`, port, controlPort }
        const party = cluster.#partyOf('serf', place)
        cluster.#places.push({ ...place, party })
        await party.start(cluster.#places[0]?.party === party ? undefined : cluster.#places[0]?.party.address)
      }
      await cluster.#untilWhole()
    } catch (error) {
      await cluster.stop()
      throw error
    }
    cluster.#stream = setInterval(() => void cluster.#sendNext(), EVENT_MS)
    return cluster
  }

  get events(): number {
    return this.#sent.length
  }

  /**
   * How often a Serf agent took the leave of another for a failure. Serf leaves its intent to gossip, which now and then
   * misses a member or comes after the news that the leaver is gone: that happens among Serf agents alone, too.
   */
  get missedLeaves(): number {
    return this.#missedLeaves
  }

  /** Who was ever seen failed, by whom, but for {@link missedLeaves}. */
  get accused(): string[] {
    return [...this.#accused, ...this.#newAccusations()].map(
      ({ member, by }) => `${member}, by ${by.name} (${by.kind})`,
    )
  }

  /** Events that somebody who was there has not heard, or more than once. */
  get misheard(): string[] {
    return this.#sent.flatMap(({ name, to }) =>
      to
        .map((party) => ({ party, times: party.journal.payloads(name).length }))
        .filter(({ times }) => times !== 1)
        .map(({ party, times }) => `${name} ${times} times by ${party.name} (${party.kind})`),
    )
  }

  /** The agent of a place leaves, and one of that kind starts there. @returns how long until all saw all alive, ms */
  async replace(index: number, kind: Party['kind']): Promise<number> {
    const place = this.#places[index] as Place
    const before = place.party
    this.#isLeaving = before
    await this.#untilHeard(before)
    const began = performance.now()
    this.#judge()
    await before.leave()
    await before.ended()
    this.#judge(before)
    const door = this.#places[(index + 1) % this.#places.length]?.party.address
    const party = this.#partyOf(kind, place)
    await party.start(door)
    place.party = party
    this.#isLeaving = undefined
    await this.#untilWhole()
    return performance.now() - began
  }

  /** No more events; waits until those that were sent are heard. */
  async end(): Promise<void> {
    clearInterval(this.#stream)
    if (this.#fault !== undefined) throw this.#fault
    for (const { party } of this.#places) await this.#untilHeard(party)
  }

  async stop(): Promise<void> {
    clearInterval(this.#stream)
    await Promise.all(this.#parties.map((party) => party.kill().catch(() => {})))
  }

  #partyOf(kind: Party['kind'], { name, port, controlPort }: Omit<Place, 'party'>): Party {
    const party =
      kind === 'serf'
        ? new SerfParty({ program: this.#program, name, port, rpcPort: controlPort })
        : new HearsayParty({ name, port, httpPort: controlPort })
    this.#parties.push(party)
    return party
  }

  #newAccusations(): Accusation[] {
    return this.#parties.flatMap((by) => by.journal.accused('failed', this.#judgedAt).map((member) => ({ by, member })))
  }

  /** Sorts what has been said since the last time. @param leaver who has left meanwhile */
  #judge(leaver?: Party): void {
    for (const { by, member } of this.#newAccusations()) {
      if (leaver?.kind === 'serf' && by.kind === 'serf' && member === leaver.name) this.#missedLeaves++
      else this.#accused.push({ by, member })
    }
    this.#judgedAt = performance.now()
  }

  async #sendNext(): Promise<void> {
    const to = this.#places.map(({ party }) => party).filter((party) => party !== this.#isLeaving)
    const name = `event-${this.#sent.length}`
    const from = to[this.#sent.length % to.length] as Party
    this.#sent.push({ name, to })
    await from.fire(name, NOTHING).catch((error: unknown) => (this.#fault ??= error))
  }

  #untilHeard(party: Party): Promise<number> {
    const missing = (): string[] =>
      this.#sent
        .filter(({ name, to }) => to.includes(party) && party.journal.deliveredAt(name) === undefined)
        .map(({ name }) => name)
    const what = `${party.name} has heard all that was sent to it`
    return waitUntil(what, () => missing().length === 0, { limitMs: GOSSIP_LIMIT_MS, seen: missing })
  }

  async #untilWhole(): Promise<void> {
    const isWhole = async (): Promise<boolean> => {
      const views = await Promise.all(this.#places.map(({ party }) => party.views()))
      return views.every((view) => this.#places.every(({ name }) => view.get(name)?.status === 'alive'))
    }
    await waitUntil('all see all alive', isWhole, { limitMs: GOSSIP_LIMIT_MS, everyMs: 100 })
  }
}

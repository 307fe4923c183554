import { RecentMap } from '../../base/recent-map.ts'
import type { ProbedEvent } from '../../core/ports.ts'
import type { DetectionFact } from '../../protocols/membership/swim/detection-facts.ts'
import type { NodeEvent } from '../api.ts'
import type { LastAnswer, MemberFact, MemberFactKind, MemberHistory, PhiCurve } from './chronicle-api.ts'

/** Facts that are kept of a member: several suspicions, with all that belongs to them. */
const MAX_FACTS = 32
/** Members of whom something is kept; beyond, the one of whom nothing was heard for longest is forgotten. */
const MAX_MEMBERS = 1024
const MAX_VALUES = 60
/** JSON has no infinity, and what is so suspicious needs no more digits. */
const MAX_PHI = 99

/** What a node remembers of each member, so that it can say afterwards why somebody was held for dead. */
export class Chronicle {
  readonly #self: string
  readonly #clock: () => number
  readonly #facts = new RecentMap<string, readonly MemberFact[]>(MAX_MEMBERS)
  readonly #answers = new RecentMap<string, LastAnswer>(MAX_MEMBERS)
  readonly #phis = new RecentMap<string, PhiCurve>(MAX_MEMBERS)
  /** Whose verdict the next failure is. */
  #verdict: Extract<DetectionFact, { readonly type: 'verdict' }> | undefined

  /** @param self this node's name; @param clock milliseconds since 1970 */
  constructor(self: string, clock: () => number) {
    this.#self = self
    this.#clock = clock
  }

  /** Of whom something is remembered. */
  get names(): readonly string[] {
    return [...new Set([...this.#facts.keys(), ...this.#answers.keys()])].toSorted()
  }

  of(name: string): MemberHistory {
    const [facts = [], answered = null, phi = null] = [
      this.#facts.get(name),
      this.#answers.get(name),
      this.#phis.get(name),
    ]
    return { name, facts, answered, phi }
  }

  /** Something that users are told too. */
  onEvent(event: NodeEvent): void {
    switch (event.type) {
      case 'join':
      case 'leave':
      case 'refute':
      case 'reap':
        return this.#add(event.member.name, { type: event.type, incarnation: event.member.incarnation })
      case 'fail':
        return this.#onFailed(event.member)
      case 'plane':
        return this.#add(event.member.name, { type: 'plane', plane: event.plane, isUp: event.isUp })
      case 'conflict':
        return this.#add(event.member.name, { type: 'conflict', claimant: event.claimant })
      default:
        return undefined
    }
  }

  /** Something that only this chronicle wants to know. */
  onDetection(fact: DetectionFact): void {
    switch (fact.type) {
      case 'probe-failed': {
        const { node, afterMs, helpers, nacks, stream } = fact
        return this.#add(node, { type: 'probe', times: 1, afterMs, helpers, nacks, stream })
      }
      case 'suspected':
      case 'seconded': {
        const type = fact.type === 'suspected' ? 'suspect' : 'second'
        return this.#add(fact.node, { type, by: fact.from, refused: fact.refused })
      }
      case 'verdict':
        this.#verdict = fact
        return undefined
      case 'accused':
        return this.#add(this.#self, { type: 'accused', by: fact.from })
    }
  }

  onProbed({ member, rttMs }: ProbedEvent): void {
    this.#answers.set(member.node, { at: this.#clock(), rttMs })
  }

  /** Heartbeats were missed for so long that the member is suspected. */
  onSilence(name: string, phi: number, threshold: number): void {
    this.#add(name, { type: 'silence', phi: Math.min(phi, MAX_PHI), threshold })
  }

  /** How suspicious the member's silence is now. */
  onPhi(name: string, phi: number): void {
    const values = [...(this.#phis.get(name)?.values ?? []), Math.min(phi, MAX_PHI)].slice(-MAX_VALUES)
    this.#phis.set(name, { at: this.#clock(), values })
  }

  #onFailed({ name, incarnation }: { readonly name: string; readonly incarnation: number }): void {
    const by = this.#verdict?.node === name ? this.#verdict.from : null
    this.#add(name, { type: 'fail', by, incarnation })
  }

  #add(name: string, kind: MemberFactKind): void {
    const before = this.#facts.get(name) ?? []
    const facts = withFact(before, { at: this.#clock(), ...kind })
    if (facts === before) return
    this.#facts.delete(name) // so that it counts as the newest
    this.#facts.set(name, facts.slice(-MAX_FACTS))
  }
}

/** A suspicion lasts for many probes and is told by many: what is said again is not kept again. */
function withFact(facts: readonly MemberFact[], fact: MemberFact): readonly MemberFact[] {
  if (fact.type === 'probe') return withProbe(facts, fact)
  if (fact.type === 'accused' && isSame(facts.at(-1), fact)) return facts
  if (fact.type !== 'second') return [...facts, fact]
  const since = facts.findLastIndex(({ type }) => type === 'suspect')
  const isKnown = facts.slice(Math.max(0, since)).some((other) => isAccusation(other) && other.by === fact.by)
  return isKnown ? facts : [...facts, fact]
}

function withProbe(
  facts: readonly MemberFact[],
  fact: Extract<MemberFact, { readonly type: 'probe' }>,
): readonly MemberFact[] {
  const at = facts.findLastIndex(({ type }) => type !== 'second')
  const last = facts[at]
  if (last?.type !== 'probe' || last.stream !== fact.stream) return [...facts, fact]
  return facts.with(at, { ...fact, at: last.at, times: last.times + 1 })
}

function isAccusation(fact: MemberFact): fact is Extract<MemberFact, { readonly type: 'suspect' | 'second' }> {
  return fact.type === 'suspect' || fact.type === 'second'
}

/** The same accuser, in the same moment: gossip brings its word several times. */
function isSame(last: MemberFact | undefined, fact: Extract<MemberFact, { readonly type: 'accused' }>): boolean {
  return last?.type === 'accused' && last.by === fact.by && fact.at - last.at < 1000
}

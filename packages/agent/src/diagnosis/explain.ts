import { durationText } from '../../../hearsay/src/base/duration-text.ts'
import type { Member } from '../../../hearsay/src/node/api.ts'
import type { MemberFact } from '../../../hearsay/src/node/diagnosis/chronicle-api.ts'

/** From when to when, ms since 1970. */
export interface Span {
  readonly from: number
  readonly to: number
}

/** What a conclusion about a member is drawn from. */
export interface Evidence {
  readonly name: string
  /** Undefined if it has been forgotten. */
  readonly member: Member | undefined
  readonly facts: readonly MemberFact[]
  /** Milliseconds since 1970. */
  readonly now: number
  /** For how long its process has run, if it says so, ms. */
  readonly upMs: number | undefined
  /** When it held this node for suspect or dead, if it says so. */
  readonly missedUs: readonly Span[] | undefined
  /** Other members that were found dead here at about the same time, and how many others there are. */
  readonly alsoFailed: readonly string[]
  readonly others: number
}

/** One sentence about what happened, and one about what to do. */
export interface Conclusion {
  readonly conclusion: string
  readonly advice: string
}

type FactOf<T extends MemberFact['type']> = MemberFact & { readonly type: T }

/** Suspicions of a member that are older say nothing about how it does now. */
const RECENT_MS = 600_000
const NOTHING_TO_DO = 'Nothing needs to be done.'

/** Why a member stands as it does. */
export function explain(evidence: Evidence): Conclusion {
  const { member, name } = evidence
  if (member?.self === true) return explainSelf(evidence)
  switch (member?.status) {
    case undefined:
      return { conclusion: `${name} was a member, and has been forgotten.`, advice: 'If it shall come back, start it.' }
    case 'alive':
      return explainAlive(evidence)
    case 'suspect':
      return explainSuspect(evidence)
    case 'failed':
      return explainFailed(evidence)
    case 'leaving':
      return { conclusion: `${name} is leaving on purpose.`, advice: NOTHING_TO_DO }
    case 'left':
      return {
        conclusion: `${name} left on purpose${elapsed(evidence, 'leave', (time) => `, ${time} ago`)}.`,
        advice: 'If it shall come back, start it.',
      }
  }
}

function explainSelf({ name, facts, now }: Evidence): Conclusion {
  const accused = facts.filter((fact) => fact.type === 'accused').filter(({ at }) => now - at < RECENT_MS)
  if (accused.length === 0)
    return { conclusion: `${name} is this node, and nobody has suspected it lately.`, advice: NOTHING_TO_DO }
  const by = listOf([...new Set(accused.map((fact) => fact.by))])
  const conclusion = `${name} is this node: ${by} did not reach it ${durationText(now - (accused.at(-1)?.at ?? now))} ago, and it has refuted that.`
  return {
    conclusion,
    advice: 'If it goes on, this host is too busy or its network loses packets: see "hearsay doctor".',
  }
}

function explainAlive(evidence: Evidence): Conclusion {
  const { name, member, facts, now } = evidence
  const joinedAt = facts.findLastIndex(({ type }) => type === 'join')
  const failed = last(facts.slice(0, Math.max(0, joinedAt)), 'fail')
  if (failed !== undefined) return explainReturn(evidence, failed, facts[joinedAt] as MemberFact)
  const blocked = (['datagram', 'stream'] as const).find((plane) => member?.planes[plane] === 'down')
  if (blocked !== undefined) {
    const [way, protocol] = blocked === 'datagram' ? ['datagrams', 'UDP'] : ['streams', 'TCP']
    const conclusion = `${name} is alive, but ${way} (${protocol}) from this node do not get through to it.`
    return { conclusion, advice: `Let ${protocol} to ${member?.address} pass in the firewalls between.` }
  }
  const refuted = facts.filter(({ type, at }) => type === 'refute' && now - at < RECENT_MS).length
  if (refuted === 0)
    return { conclusion: `${name} is alive, and nothing was wrong with it lately.`, advice: NOTHING_TO_DO }
  const times = refuted === 1 ? 'once' : `${refuted} times`
  const conclusion = `${name} is alive: it was suspected ${times} in the last ten minutes, and has refuted that.`
  return { conclusion, advice: `If it goes on, its host is too busy or loses packets: run "hearsay doctor" there.` }
}

/** It was held for dead, and is there again. */
function explainReturn(evidence: Evidence, failed: FactOf<'fail'>, joined: MemberFact): Conclusion {
  const { name, now, upMs, missedUs } = evidence
  const troubledAt = troubledSince(evidence.facts, failed)
  const since = `${name} is alive again, for ${durationText(now - joined.at)}; it had been held for dead for ${durationText(joined.at - failed.at)}`
  if (upMs === undefined) {
    return { conclusion: `${since}.`, advice: `Why, its own log may tell: it does not answer hearsay's questions.` }
  }
  if (now - upMs > troubledAt) {
    const cause = wasRefused(evidence, failed.at) ? 'its process had ended' : 'its process or its host had ended'
    return { conclusion: `${since}: ${cause}, and was started again.`, advice: 'Look into its log for why it ended.' }
  }
  const isMutual = missedUs?.some(({ from, to }) => from < joined.at && to > troubledAt) === true
  if (!isMutual) {
    const conclusion = `${since}: its process is the same as before, and did not miss us: it did not run, or only its answers were lost.`
    return { conclusion, advice: 'Look whether its host was stopped, suspended or overloaded at that time.' }
  }
  const conclusion = `${since}: its process ran all the time and did not reach this node either, so the network between was cut.`
  return { conclusion, advice: 'Look into the switches and firewalls between for that time; the members need nothing.' }
}

function explainSuspect(evidence: Evidence): Conclusion {
  const suspicion = last(evidence.facts, 'suspect')
  const since = elapsed(evidence, 'suspect', (time) => `, for ${time}`)
  const by = suspicion === undefined ? '' : ` by ${suspicion.by}${since}`
  const conclusion = `${evidence.name} is suspected${by}: it did not answer, and has not refuted that yet.`
  return { conclusion, advice: 'Wait: within half a minute it has refuted it, or is held for dead.' }
}

function explainFailed(evidence: Evidence): Conclusion {
  const { name, member, alsoFailed, others } = evidence
  const since = `${name} is held for dead${elapsed(evidence, 'fail', (time) => `, for ${time}`)}`
  if (wasRefused(evidence, last(evidence.facts, 'fail')?.at ?? 0)) {
    const advice = `Look into its log for why it ended, and start it again.`
    return {
      conclusion: `${since}: its host answers, but nobody listens on ${member?.address}, so its process has ended.`,
      advice,
    }
  }
  if (others > 0 && alsoFailed.length === others) {
    const conclusion = `${since}, and so is every other member since then: it is this node that is cut off.`
    return {
      conclusion,
      advice: 'Look at the network of this host. Once it works the members find each other by themselves.',
    }
  }
  if (alsoFailed.length > 0) {
    const conclusion = `${since}, and ${listOf(alsoFailed)} since about the same time: they share a host or a network that is gone.`
    return { conclusion, advice: 'Look for what they share: a switch, a rack, a zone.' }
  }
  const conclusion = `${since}: nothing comes back from it by any way, so its host is down or frozen, or the network to it is cut.`
  return {
    conclusion,
    advice: `See whether its host answers ("ping ${member?.host}"), and if it does, run "hearsay status" there.`,
  }
}

/** What belongs to one event is found out by different members within so long, ms. */
export const NEAR_MS = 60_000

/** When the suspicion began that ended with the verdict. */
function troubledSince(facts: readonly MemberFact[], failed: FactOf<'fail'>): number {
  return last(facts.slice(0, facts.indexOf(failed)), 'suspect')?.at ?? failed.at
}

/** Whether the host has said before the verdict that nobody listens there. */
function wasRefused({ facts }: Evidence, failedAt: number): boolean {
  const before = facts.filter(({ at }) => at <= failedAt && at > failedAt - NEAR_MS)
  return before.some(
    (fact) =>
      (fact.type === 'probe' && fact.stream === 'refused') ||
      ((fact.type === 'suspect' || fact.type === 'second') && fact.refused),
  )
}

function last<T extends MemberFact['type']>(facts: readonly MemberFact[], type: T): FactOf<T> | undefined {
  return facts.findLast((fact): fact is FactOf<T> => fact.type === type)
}

/** How long ago something happened; nothing if it was before this node came. */
function elapsed({ facts, now }: Evidence, type: MemberFact['type'], text: (duration: string) => string): string {
  const fact = last(facts, type)
  return fact === undefined ? '' : text(durationText(now - fact.at))
}

function listOf(names: readonly string[]): string {
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}

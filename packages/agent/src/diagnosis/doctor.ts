import { durationText } from '../../../hearsay/src/base/duration-text.ts'
import type { Member } from '../../../hearsay/src/node/api.ts'
import type { Findings } from './findings.ts'
import type { SurveyedMember } from './survey.ts'

/** Whether something is well: `unknown` cannot be told, and is no fault. */
export type Verdict = 'ok' | 'warning' | 'failed' | 'unknown'

/** One of the things that a doctor looks at. */
export interface Diagnosed {
  readonly check: string
  readonly verdict: Verdict
  /** What was found. */
  readonly says: string
  /** What to do; null if nothing needs to be done. */
  readonly advice: string | null
}

type Judgement = Omit<Diagnosed, 'check'>

/** A delay of the event loop from which on probes may come too late, ms: half the least probe time-out. */
const MAX_LAG_MS = 100
/** Stores let the last writer win by the clock; leases and times of logs suffer sooner. */
const MAX_SKEW_MS = 1000
/** While much is written copies always differ in something; what differs for longer is not being repaired. */
const OLD_DIFFERENCE_MS = 60_000
const RECENT_MS = 600_000

const CHECKS: Readonly<Record<string, (findings: Findings) => Judgement>> = {
  members: judgeMembers,
  'datagrams (UDP)': judgeDatagrams,
  'streams (TCP)': judgeStreams,
  views: judgeViews,
  partition: judgePartition,
  'event loop': judgeLag,
  health: judgeHealth,
  clocks: judgeClocks,
  keys: judgeKeys,
  versions: judgeVersions,
  names: judgeNames,
  seeds: judgeSeeds,
  stores: judgeStores,
}

/** Looks at everything that is known to go wrong. */
export function diagnose(findings: Findings): Diagnosed[] {
  return Object.entries(CHECKS).map(([check, judge]) => ({ check, ...judge(findings) }))
}

function judgeMembers({ members }: Findings): Judgement {
  const dead = members.filter(({ status }) => status === 'failed').map(({ name }) => name)
  const there = members.filter(({ status }) => status === 'alive' || status === 'suspect').length
  const found = there === 1 ? 'only this node is there' : `${there} are there`
  if (dead.length === 0) return ok(`${found}, none is held for dead`)
  const advice = dead.length === 1 ? `hearsay why ${dead[0]}` : `hearsay why ${dead[0]}, and so on`
  return warning(`${found}, ${dead.length} held for dead: ${list(dead)}`, advice)
}

function judgeDatagrams({ comparison, members }: Findings): Judgement {
  const blocked = members.filter(({ planes, status }) => planes.datagram === 'down' && isLive(status))
  if (blocked.length > 0)
    return failed(`do not get through to ${list(names(blocked))}`, 'Let UDP pass in the firewalls between')
  if (comparison === undefined) return unknown('a bare memberlist cluster cannot be asked')
  const { silent, members: answered, strangers } = comparison.survey
  const asked = answered.length + strangers.length
  if (asked === 1 && silent.length === 0) return ok('there is nobody else')
  if (silent.length === 0) return ok(`all ${asked} members have answered a question`)
  return warning(`no answer came from ${list(silent)}`, `hearsay why ${silent[0]}`)
}

function judgeStreams({ streams: { joined, failed: broken }, members }: Findings): Judgement {
  if (joined.length + broken.length === 0) return ok('there is nobody else')
  if (broken.length === 0)
    return ok(`an exchange with ${joined.length} ${joined.length === 1 ? 'other' : 'others'} went well`)
  const nameOf = (address: string): string => members.find((member) => member.address === address)?.name ?? address
  const faults = broken.map(({ address, reason }) => `${nameOf(address)} (${reason})`)
  return failed(`do not get through to ${list(faults)}`, 'Let TCP pass in the firewalls between, on the port of gossip')
}

function judgeViews({ comparison }: Findings): Judgement {
  if (comparison === undefined) return unknown('a bare memberlist cluster cannot be asked')
  const { disagreements, survey } = comparison
  if (survey.members.length < 2) return unknown('there is nobody to compare with')
  if (disagreements.length === 0) return ok(`the ${survey.members.length} that can be asked believe the same`)
  const whom = list(disagreements.map(({ member }) => member))
  return warning(`members believe different things of ${whom}`, 'hearsay diff-views shows who believes what')
}

function judgePartition({ partition }: Findings): Judgement {
  if (partition === undefined) return unknown('not watched: see the setting "partition"')
  const { standing, members, missing, cuts } = partition
  const who = missing.length === 0 ? '' : `, without ${list(missing)}`
  if (standing === 'minority')
    return failed(`this node is with a minority of ${members}${who}`, 'Look at the network between the two sides')
  if (standing === 'forming') return warning('fewer nodes have come than are expected', 'Start the others')
  if (cuts.length > 0)
    return warning(
      `the way between ${list(cuts.map(({ from, to }) => `${from} and ${to}`))} is cut`,
      'Look at the firewalls between them',
    )
  if (missing.length === 0) return ok(`this node is with all ${members}`)
  return warning(`this node is with the majority of ${members}${who}`, `hearsay why ${missing[0]}`)
}

function judgeLag({ stats, comparison, self }: Findings): Judgement {
  const all = comparison?.survey.members ?? [{ name: self, lagMs: stats.eventLoopLagMs }]
  const late = all
    .filter(({ lagMs }) => lagMs > MAX_LAG_MS)
    .map(({ name, lagMs }) => `${name} (${lagMs.toFixed(0)} ms)`)
  const worst = Math.max(...all.map(({ lagMs }) => lagMs))
  if (late.length === 0) return ok(`timers come at most ${worst.toFixed(0)} ms late`)
  return warning(`timers come late on ${list(late)}`, 'Give that process more CPU, or move long computations out of it')
}

function judgeHealth({ stats, comparison, self }: Findings): Judgement {
  const all = comparison?.survey.members ?? [{ name: self, health: stats.health }]
  const ill = all.filter(({ health }) => health > 0).map(({ name, health }) => `${name} (${health})`)
  if (ill.length === 0) return ok('no node doubts itself')
  return warning(
    `answers were missing at ${list(ill)}`,
    'It passes by itself; if it stays, look at CPU and network there',
  )
}

function judgeClocks({ comparison, self }: Findings): Judgement {
  const others = (comparison?.survey.members ?? []).filter(({ name }) => name !== self)
  if (others.length === 0) return unknown('there is nobody to compare with')
  const isWrong = ({ skewMs, errorMs }: SurveyedMember): boolean => Math.abs(skewMs) - errorMs > MAX_SKEW_MS
  const wrong = others.filter(isWrong).map(({ name, skewMs }) => `${name} by ${(skewMs / 1000).toFixed(1)} s`)
  if (wrong.length > 0)
    return warning(
      `not the same as here on ${list(wrong)}`,
      'Let NTP set them: of two writes to a store the later one wins',
    )
  const most = Math.max(...others.map(({ skewMs }) => Math.abs(skewMs)))
  return ok(`at most ${most.toFixed(0)} ms apart`)
}

function judgeKeys({ comparison }: Findings): Judgement {
  const all = comparison?.survey.members ?? []
  const rings = new Map<string, string[]>()
  for (const { name, keys } of all) {
    const ring = keys.length === 0 ? 'none' : [keys[0], ...keys.slice(1).toSorted()].join(' ')
    rings.set(ring, [...(rings.get(ring) ?? []), name])
  }
  if (rings.size === 0) return unknown('a bare memberlist cluster cannot be asked')
  if (rings.size > 1) {
    const which = [...rings].map(([ring, holders]) => `${ring} on ${list(holders)}`)
    return warning(`not all have the same: ${which.join('; ')}`, 'Bring the change of keys to its end on every member')
  }
  const [ring] = [...rings.keys()] as [string]
  return ok(ring === 'none' ? 'none: what is sent can be read on its way' : `all encrypt with ${ring.split(' ')[0]}`)
}

function judgeVersions({ comparison }: Findings): Judgement {
  const all = comparison?.survey.members ?? []
  if (all.length === 0) return unknown('a bare memberlist cluster cannot be asked')
  const versions = [...new Set(all.map(({ version }) => version ?? 'unknown'))].toSorted()
  const strangers = comparison?.survey.strangers ?? []
  const others = strangers.length === 0 ? '' : `; not hearsay's, or older: ${list(strangers)}`
  if (versions.length === 1) return ok(`${versions[0]} everywhere${others}`)
  return warning(`${list(versions)} are in use${others}`, 'They work together; bring the upgrade to its end')
}

function judgeNames({ histories, now }: Findings): Judgement {
  const claims = histories.flatMap(({ name, facts }) =>
    facts.flatMap((fact) =>
      fact.type === 'conflict' && now - fact.at < RECENT_MS ? [`${name} (${fact.claimant})`] : [],
    ),
  )
  if (claims.length === 0) return ok('no name was claimed twice in the last ten minutes')
  return failed(`claimed by another address too: ${list([...new Set(claims)])}`, 'Give each member a name of its own')
}

function judgeSeeds({ seeds }: Findings): Judgement {
  if (seeds.length === 0) return ok('none are set')
  const lost = seeds.filter(({ addresses }) => addresses === 0).map(({ seed }) => seed)
  if (lost.length > 0) return warning(`no address is found for ${list(lost)}`, 'Mend the name, or the setting "join"')
  const absent = seeds.filter(({ isMember }) => !isMember).map(({ seed }) => seed)
  if (absent.length === 0) return ok(`all ${seeds.length} are members`)
  return warning(`no member is at ${list(absent)}`, 'Start it, or take it out of the setting "join"')
}

function judgeStores({ stores, now }: Findings): Judgement {
  if (stores.length === 0) return ok('none are open here')
  const old = stores.flatMap(({ name, differing }) =>
    differing
      .filter(({ since }) => now - since > OLD_DIFFERENCE_MS)
      .map((difference) => `${name} from ${difference.with} for ${durationText(now - difference.since)}`),
  )
  if (old.length === 0) return ok(`${list(stores.map(({ name }) => name))}: no copy differs for long`)
  return warning(`copies differ: ${list(old)}`, 'hearsay status has the warnings that say why')
}

function isLive(status: Member['status']): boolean {
  return status === 'alive' || status === 'suspect'
}

function names(members: readonly Member[]): string[] {
  return members.map(({ name }) => name)
}

const MAX_LISTED = 5

function list(items: readonly string[]): string {
  const rest = items.length - MAX_LISTED
  return rest > 0 ? `${items.slice(0, MAX_LISTED).join(', ')} and ${rest} more` : items.join(', ')
}

function ok(says: string): Judgement {
  return { verdict: 'ok', says, advice: null }
}

function unknown(says: string): Judgement {
  return { verdict: 'unknown', says, advice: null }
}

function warning(says: string, advice: string): Judgement {
  return { verdict: 'warning', says, advice }
}

function failed(says: string, advice: string): Judgement {
  return { verdict: 'failed', says, advice }
}

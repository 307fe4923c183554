import type { Finding, Member } from 'hearsay'
import { formatDurationUnits, listNames, plural } from 'hearsay-common'
import type { QuorumVoter } from 'hearsay/plugins'
import type { Findings } from './findings.ts'
import { nameVoter, type RecordSummary, summarizeRecord } from './quorum-survey.ts'
import type { SurveyedMember } from './survey.ts'

/** The outcome of a check. `unknown` means that the check could not run, which does not count as a problem. */
export type Verdict = 'ok' | 'warning' | 'failed' | 'unknown'

/** The result of one `hearsay doctor` check. */
export interface CheckResult {
  readonly check: string
  readonly verdict: Verdict
  /** A description of what the check found. */
  readonly message: string
  /** The suggested action, or null if none is needed. */
  readonly advice: string | null
}

type CheckOutcome = Omit<CheckResult, 'check'>

/**
 * `doctor` warns about event loop lag above this many milliseconds, because probes may then time out. The value is half
 * the shortest probe timeout.
 */
const MAX_LAG_MS = 100
/**
 * `doctor` warns about clock skew above this many milliseconds. Skew affects last-writer-wins stores, leases and log
 * timestamps.
 */
const MAX_SKEW_MS = 1000
/**
 * `doctor` reports a difference between replicas only if it has lasted longer than this. Brief differences are normal
 * under write load.
 */
const OLD_DIFFERENCE_MS = 60_000
const RECENT_MS = 600_000

/** The warning about an agent without a cluster key. */
export const NO_KEY = {
  message:
    'there is no cluster key, so anyone who reaches the gossip port, such as a local user, can read and write data',
  advice: 'Create a key with "hearsay keys generate", and set "keyFile" on every member',
} as const

const CHECKS: Readonly<Record<string, (findings: Findings) => CheckOutcome>> = {
  members: checkMembers,
  admission: checkAdmission,
  'datagrams (UDP)': checkDatagrams,
  'streams (TCP)': checkStreams,
  links: checkLinks,
  views: checkViews,
  partition: checkPartition,
  'event loop': checkLag,
  health: checkHealth,
  clocks: checkClocks,
  keys: checkKeys,
  versions: checkVersions,
  names: checkNames,
  seeds: checkSeeds,
  stores: checkStores,
  traffic: checkTraffic,
}

const OWN_CHECKS: Readonly<Record<string, string>> = {
  ERR_NO_SEED: 'ready',
  ERR_NAME_CONFLICT: 'ready',
  ERR_NOT_CAUGHT_UP: 'ready',
  ERR_LOCKED_OUT: 'ready',
  ERR_EXPECTED_TOO_LOW: 'voters',
  ERR_NO_QUORUM: 'quorum',
  ERR_NO_WITNESS: 'quorum',
  ERR_UNAVAILABLE: 'availability',
  ERR_NO_BACKUP: 'backups',
  ERR_NEARLY_FULL: 'memory',
  ERR_STORE_FULL: 'memory',
  ERR_BUSY: 'ring keys',
  ERR_DISK_FULL: 'disk',
  ERR_CORRUPT: 'disk',
  ERR_FILE: 'disk',
  ERR_FOREIGN_CLUSTER: 'datacenter',
  ERR_KEY_USAGE: 'key usage',
  ERR_BAD_CERTIFICATE: 'certificates',
  ERR_NAME_SERVER: 'name servers',
  ERR_PORT_IN_USE: 'ports',
  ERR_STRONG_STORE: 'strong store',
}

/** Runs all checks against the collected findings. */
export function diagnose(findings: Findings): CheckResult[] {
  const results = Object.entries(CHECKS).map(([check, run]) => ({ check, ...run(findings) }))
  const others = findings.reported.flatMap((finding) => {
    const check = ownCheckOf(finding)
    return check === undefined || check === 'quorum' ? [] : { check, ...warningFor([finding]) }
  })
  const { visitors = [] } = findings
  results.push(...checkQuorum(findings).map((outcome) => ({ check: 'quorum', ...outcome })))
  if (visitors.length > 0) results.push({ check: 'visitors', ...ok(visitors.join(', ')) })
  return [...results, ...others]
}

/** Runs all checks, and adds the voters and the witness record. */
export function report(findings: Findings): {
  checks: CheckResult[]
  voters: readonly QuorumVoter[]
  record: RecordSummary | null
} {
  const { quorum } = findings
  return { checks: diagnose(findings), voters: quorum[0]?.voters ?? [], record: summarizeRecord(quorum) }
}

function checkMembers({ members }: Findings): CheckOutcome {
  const dead = members.filter(({ status }) => status === 'failed').map(({ name }) => name)
  const live = members.filter(({ status }) => status === 'alive' || status === 'suspect').length
  const found = plural(live, 'live member') + (live === 1 && members.some(({ self }) => self) ? ' (this node)' : '')
  if (dead.length === 0) return ok(`${found}, none failed`)
  const advice = dead.length === 1 ? `hearsay why ${dead[0]}` : `hearsay why ${dead[0]}, and likewise for the others`
  return warning(`${found}, ${dead.length} failed: ${listNames(dead)}`, advice)
}

function checkAdmission({ refusedBy, streams }: Findings): CheckOutcome {
  if (refusedBy.length > 0)
    return failed(
      `this node is not in the member list of ${listNames(refusedBy)}, which probably refused its join`,
      `Check the log of ${refusedBy[0]}; Consul, for example, refuses members with another "dc" tag`,
    )
  return streams.joined.length === 0 ? unknown('no other member responded') : ok('no member has refused this node')
}

function checkDatagrams({ comparison, members, stats }: Findings): CheckOutcome {
  const direct = members.filter(({ name }) => stats.relayed.every(({ member }) => member !== name))
  const blocked = direct.filter(({ transports, status }) => transports.datagram === 'down' && isLive(status))
  if (blocked.length > 0)
    return failed(
      `no acks from ${listNames(names(blocked))}, although TCP works`,
      'A firewall is the likely cause: allow UDP between the members',
    )
  if (comparison === undefined) return unknown('not supported in the memberlist dialect')
  const { silent, members: responded, unsupported } = comparison.survey
  const asked = responded.length + unsupported.length
  if (asked === 1 && silent.length === 0) return ok('no other members')
  if (silent.length === 0) return ok(`all ${asked} members responded to a query`)
  return warning(`no response from ${listNames(silent)}`, `hearsay why ${silent[0]}`)
}

function checkStreams({ streams: { joined, failed: broken }, members }: Findings): CheckOutcome {
  if (joined.length + broken.length === 0) return ok('no other members')
  if (broken.length === 0)
    return ok(`state exchange with ${joined.length} other ${joined.length === 1 ? 'member' : 'members'} succeeded`)
  const nameOf = (address: string): string => members.find((member) => member.address === address)?.name ?? address
  const failures = broken.map(({ address, reason }) => `${nameOf(address)} (${reason})`)
  return failed(
    `state exchange failed with ${listNames(failures)}`,
    broken.some(({ reason }) => /certificate/i.test(reason))
      ? 'Give each member a certificate from a CA that all members trust'
      : 'If the member is running, a firewall is the likely cause: allow TCP on the gossip port',
  )
}

function checkLinks({ comparison, stats, self }: Findings): CheckOutcome {
  const own = { name: self, relayed: stats.relayed.map(({ member }) => member) }
  const pairs = [own, ...(comparison?.survey.members ?? [])].flatMap(({ name, relayed = [] }) =>
    relayed.map((other) => [name, other].toSorted().join(' and ')),
  )
  if (pairs.length === 0) return ok('no connection needs a relay')
  return warning(
    `other members relay the traffic between ${listNames([...new Set(pairs)].toSorted())}`,
    'Check the firewalls and routes between them; the direct connections return by themselves',
  )
}

function checkViews({ comparison }: Findings): CheckOutcome {
  if (comparison === undefined) return unknown('not supported in the memberlist dialect')
  const { disagreements, survey } = comparison
  if (survey.members.length < 2) return unknown('no other members to compare with')
  if (disagreements.length === 0) return ok(`all ${survey.members.length} responding members agree`)
  const affected = listNames(disagreements.map(({ member }) => member))
  return warning(`views differ for ${affected}`, 'hearsay diff-views shows the differences')
}

function checkPartition({ partition, comparison }: Findings): CheckOutcome {
  if (partition === undefined) return checkVoters(comparison?.survey.members ?? [])
  const { quorumStatus, members, missing, brokenLinks } = partition
  const detail = missing.length === 0 ? '' : `, missing ${listNames(missing)}`
  if (quorumStatus === 'minority')
    return failed(
      `this node is in a minority of the ${members} members${detail}`,
      'Check the network between the two sides; if the missing members have stopped for good, run hearsay take-over',
    )
  if (quorumStatus === 'forming')
    return warning(
      'fewer members have joined than expected',
      'Start the remaining members; if there are none, run hearsay take-over',
    )
  if (brokenLinks.length > 0)
    return warning(
      `the link between ${listNames(brokenLinks.map(({ from, to }) => `${from} and ${to}`))} is down`,
      'Check the firewalls between them',
    )
  const minority = (comparison?.survey.members ?? []).filter((member) => member.quorumStatus === 'minority')
  if (minority.length > 0)
    return warning(
      `this node is in the majority, but a minority is reported by ${listNames(minority.map(({ name }) => name))}`,
      'This is normal for a few seconds after a partition; otherwise run hearsay doctor there',
    )
  if (missing.length === 0) return ok(`all ${members} members are reachable`)
  return warning(`this node is in the majority of the ${members} members${detail}`, `hearsay why ${missing[0]}`)
}

/** A node without a vote can only ask the voters. */
function checkVoters(members: readonly SurveyedMember[]): CheckOutcome {
  const voters = members.filter(({ quorumStatus }) => quorumStatus)
  const without = voters.filter(({ quorumStatus }) => quorumStatus !== 'majority').map(({ name }) => name)
  if (voters.length === 0) return unknown('detection is disabled: see the "partition" setting')
  if (without.length === 0) return ok('all voters that responded are in the majority')
  return failed(
    `no quorum on ${listNames(without)}`,
    'Check the network between the voters, and start the missing ones',
  )
}

/** Returns a row for the members without a quorum, and one for the voters. A cluster that needs no quorum gets neither. */
function checkQuorum({ quorum, reported }: Findings): CheckOutcome[] {
  const voters = quorum[0]?.voters ?? []
  const without = quorum.filter(({ hasQuorum }) => !hasQuorum).map(({ member }) => member)
  const causes = without.length > 0 ? ['ERR_NO_QUORUM', 'ERR_FOREIGN_CLUSTER', 'ERR_NO_SEED'] : ['ERR_NO_QUORUM']
  const findings = reported.filter(({ code }) => causes.includes(code))
  const noWitness = reported.find(({ code }) => code === 'ERR_NO_WITNESS')
  const risks = noWitness === undefined ? [] : [warningFor([noWitness])]
  const record = summarizeRecord(quorum)
  const outcomes = [...risks, ...(voters.length > 0 ? [describeVoters(voters, record, noWitness !== undefined)] : [])]
  // Every worker reports the same, so one finding stands for all that have its advice.
  const distinct = findings.filter((one, i) => findings.findIndex(({ advice }) => advice === one.advice) === i)
  const { message, advice } = warningFor(distinct)
  const problem = [without.length > 0 ? `no quorum on ${listNames(without)}` : '', message].filter(Boolean).join('; ')
  const fallback = voters.some(isMissingMachine)
    ? 'Start the missing machines, or repair the network; if they are dead, run "hearsay take-over"'
    : 'This is normal for a few seconds after a start; otherwise run hearsay doctor on that machine'
  return problem === '' ? outcomes : [failed(problem, advice || fallback), ...outcomes]
}

function isMissingMachine(voter: QuorumVoter): boolean {
  return !voter.isLive && !voter.isRecord
}

function describeRecord({ name, isVoter, lastContactMs }: RecordSummary): string {
  const contact =
    lastContactMs === null ? 'has never answered' : `last answered ${formatDurationUnits(lastContactMs)} ago`
  return isVoter ? `the record ${contact}` : `the record ${name} does not vote now, and ${contact}`
}

function describeVoters(
  voters: readonly QuorumVoter[],
  record: RecordSummary | null,
  hasWitness: boolean,
): CheckOutcome {
  const namesOf = (some: readonly QuorumVoter[]): string[] => some.map(nameVoter)
  const all = voters.map((voter) => (voter.isWitness && !voter.isRecord ? 'the witness ' : '') + nameVoter(voter))
  const missing = voters.filter((voter) => !voter.isLive)
  const critical = namesOf(voters.filter(({ isCritical }) => isCritical))
  const risk = critical.length > 0 ? `the loss of ${critical.join(' or ')} would` : 'no single loss would'
  const message = [
    `${plural(voters.length, 'voter')}: ${listNames(all)}`,
    ...voters.filter(({ breaksTies }) => breaksTies).map(({ name }) => `${name} breaks ties`),
    ...(record === null ? [] : [describeRecord(record)]),
    ...(missing.length > 0 ? [`missing: ${listNames(namesOf(missing))}`] : []),
    ...(missing.length > 0 && critical.length === 0 ? [] : [`${risk} stop the maps and singletons`]),
  ].join('; ')
  if (voters.some(isMissingMachine)) return warning(message, 'Start the missing machines, or repair the network')
  if (missing.length > 0) return warning(message, 'Check the service that has the record')
  // Two machines are a valid choice, so this is only advice. Two voters on one host would gain nothing from a witness.
  const isPair = voters.length === 2 && voters[0]?.host !== voters[1]?.host
  const advice =
    'To survive the loss of either machine, set HEARSAY_WITNESS to "kubernetes" or to the URL of your PostgreSQL, or start "hearsay witness" on a third machine'
  const lacksWitness = isPair && !hasWitness && record === null
  return { ...ok(message), advice: lacksWitness ? advice : null }
}

function checkLag({ stats, comparison, self }: Findings): CheckOutcome {
  const all = comparison?.survey.members ?? [{ name: self, lagMs: stats.eventLoopLagMs }]
  const late = all
    .filter(({ lagMs }) => lagMs > MAX_LAG_MS)
    .map(({ name, lagMs }) => `${name} (${lagMs.toFixed(0)} ms)`)
  const worst = Math.max(...all.map(({ lagMs }) => lagMs))
  if (late.length === 0) return ok(`lag is at most ${worst.toFixed(0)} ms`)
  return warning(`high lag on ${listNames(late)}`, 'Give the process more CPU, or move long computations out of it')
}

function checkHealth({ stats, comparison, self }: Findings): CheckOutcome {
  const all = comparison?.survey.members ?? [{ name: self, health: stats.health }]
  const degraded = all.filter(({ health }) => health > 0).map(({ name, health }) => `${name} (${health})`)
  if (degraded.length === 0) return ok('all health scores are 0')
  return warning(
    `degraded health score (missed acks) on ${listNames(degraded)}`,
    'This usually recovers by itself; if it persists, check CPU and network on those members',
  )
}

function checkClocks({ comparison, self }: Findings): CheckOutcome {
  const others = (comparison?.survey.members ?? []).filter(({ name }) => name !== self)
  if (others.length === 0) return unknown('no other members to compare with')
  const isSkewed = ({ skewMs, errorMs }: SurveyedMember): boolean => Math.abs(skewMs) - errorMs > MAX_SKEW_MS
  const skewed = others.filter(isSkewed).map(({ name, skewMs }) => `${name} by ${(skewMs / 1000).toFixed(1)} s`)
  if (skewed.length > 0)
    return warning(
      `clock skew on ${listNames(skewed)}`,
      'Synchronize the clocks with NTP: stores resolve conflicting writes by timestamp',
    )
  const maxSkewMs = Math.max(...others.map(({ skewMs }) => Math.abs(skewMs)))
  return ok(`skew is at most ${maxSkewMs.toFixed(0)} ms`)
}

function checkKeys({ comparison, stats, members, seeds, wanKeys = [] }: Findings): CheckOutcome {
  const undecrypted = stats.dropped['ERR_WRONG_KEY'] ?? 0
  const isAnyMissing = members.some(({ status }) => status === 'failed') || seeds.some(({ isMember }) => !isMember)
  if (undecrypted > 0 && isAnyMissing)
    return warning(
      `none of this node's keys decrypted ${undecrypted} packets, so a missing member or seed may have another key`,
      'Compare "hearsay keys list" here and there, and give the member that differs the current key, unless it is revoked',
    )
  const all = comparison?.survey.members ?? []
  const rings = new Map<string, string[]>()
  for (const { name, keys } of all) {
    const ring = keys.length === 0 ? 'none' : [keys[0], ...keys.slice(1).toSorted()].join(' ')
    rings.set(ring, [...(rings.get(ring) ?? []), name])
  }
  if (rings.size === 0) return unknown('not supported in the memberlist dialect')
  if (rings.size > 1) {
    const groups = [...rings].map(([ring, holders]) => `${ring} on ${listNames(holders)}`)
    return warning(`keyrings differ: ${groups.join('; ')}`, 'Complete the key rotation on every member')
  }
  const [ring] = [...rings.keys()] as [string]
  const spare = [...ring.split(' ').slice(1), ...wanKeys.slice(1).map((key) => `${key} (--wan)`)]
  if (spare.length > 0)
    return warning(
      `a key rotation is unfinished: keys besides the primary key are accepted: ${listNames(spare)}`,
      'Unless an offline member still needs them, remove them with "hearsay keys remove FINGERPRINT"',
    )
  if (ring === 'none' && stats.certificateExpiresAt !== undefined) return unknown('none: TLS protects TCP, but not UDP')
  return ring === 'none' ? warning(NO_KEY.message, NO_KEY.advice) : ok(`all members use key ${ring.split(' ')[0]}`)
}

function checkVersions({ comparison }: Findings): CheckOutcome {
  const all = comparison?.survey.members ?? []
  if (all.length === 0) return unknown('not supported in the memberlist dialect')
  const versions = [...new Set(all.map(({ version }) => version ?? 'unknown'))].toSorted()
  const unsupported = comparison?.survey.unsupported ?? []
  const others = unsupported.length === 0 ? '' : `; Serf agents or older versions: ${listNames(unsupported)}`
  if (versions.length === 1) return ok(`${versions[0]} everywhere${others}`)
  return warning(
    `${listNames(versions)} are in use${others}`,
    'Complete the upgrade; the changelog says which versions can mix',
  )
}

function checkNames({ histories, now }: Findings): CheckOutcome {
  const claims = histories.flatMap(({ name, entries }) =>
    entries.flatMap((entry) =>
      entry.type === 'conflict' && now - entry.at < RECENT_MS ? [`${name} (${entry.claimant})`] : [],
    ),
  )
  if (claims.length === 0) return ok('no name conflicts in the last ten minutes')
  return failed(`also claimed by another address: ${listNames([...new Set(claims)])}`, 'Give each member a unique name')
}

function checkSeeds({ seeds }: Findings): CheckOutcome {
  if (seeds.length === 0) return ok('none configured')
  const unresolved = seeds.filter(({ addresses }) => addresses === 0).map(({ seed }) => seed)
  if (unresolved.length > 0)
    return warning(`cannot resolve ${listNames(unresolved)}`, 'Fix the name in DNS or in the "join" setting')
  const absent = seeds.filter(({ isMember }) => !isMember).map(({ seed }) => seed)
  if (absent.length === 0) return ok(`all ${seeds.length} seeds are members`)
  return warning(
    `no member at ${listNames(absent)}`,
    'If that seed runs, "hearsay status" says why the join failed; otherwise start it, or remove it from "join"',
  )
}

function checkStores({ stores, reported, now, members }: Findings): CheckOutcome {
  const findings = reported.filter(isAboutStore)
  if (findings.length > 0)
    return warningFor(findings.map((one) => ({ ...one, message: `${one.code}: ${one.message}` })))
  if (stores.length === 0) return ok('none open on this node')
  const single = stores.filter(({ size, peers }) => size > 0 && peers.length === 0).map(({ name }) => name)
  if (single.length > 0 && members.some(({ self, status }) => !self && isLive(status)))
    return warning(`only this node has ${listNames(single)}`, 'Add it to the "stores" setting of several agents')
  const old = stores.flatMap(({ name, divergent }) =>
    divergent
      .filter(({ since }) => now - since > OLD_DIFFERENCE_MS)
      .map((difference) => `${name} from ${difference.with} for ${formatDurationUnits(now - difference.since)}`),
  )
  if (old.length === 0) return ok(`${listNames(stores.map(({ name }) => name))}: no lasting differences`)
  return warning(`replicas differ: ${listNames(old)}`, 'Check the warnings in hearsay status for the cause')
}

function checkTraffic({ reported }: Findings): CheckOutcome {
  const findings = reported.filter(
    (finding) => finding.code !== 'ERR_RELAYED' && !isAboutStore(finding) && ownCheckOf(finding) === undefined,
  )
  return findings.length === 0 ? ok('no protocol mismatches or persistent drops') : warningFor(findings)
}

function isAboutStore({ code }: Finding): boolean {
  return code.startsWith('ERR_STORE_')
}

/** Returns the name of the `doctor` check that covers a finding, if there is one. */
function ownCheckOf({ code }: Finding): string | undefined {
  return code.startsWith('ERR_KUBERNETES_') ? 'kubernetes' : OWN_CHECKS[code]
}

function warningFor(reported: readonly Finding[]): CheckOutcome {
  const advice = [...new Set(reported.map((finding) => finding.advice))].join('; ')
  return warning(reported.map(({ message }) => message).join('; '), advice.charAt(0).toUpperCase() + advice.slice(1))
}

function isLive(status: Member['status']): boolean {
  return status === 'alive' || status === 'suspect'
}

function names(members: readonly Member[]): string[] {
  return members.map(({ name }) => name)
}

function ok(message: string): CheckOutcome {
  return { verdict: 'ok', message, advice: null }
}

function unknown(message: string): CheckOutcome {
  return { verdict: 'unknown', message, advice: null }
}

function warning(message: string, advice: string): CheckOutcome {
  return { verdict: 'warning', message, advice }
}

function failed(message: string, advice: string): CheckOutcome {
  return { verdict: 'failed', message, advice }
}

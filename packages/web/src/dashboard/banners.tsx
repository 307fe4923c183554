import { count, duration, number, shorten } from '../views/format.ts'
import { Badge, Banner } from '../views/parts.tsx'
import { cluster, clusterAgeMs, feedError, isStale } from './feed.ts'
import { isReadOnly } from './request.ts'
import { signOut, signOutFailure } from './session.ts'
import { token } from './token.ts'

/** Shows the name of the observing node in the top bar. */
export function Observer() {
  const name = cluster.value?.name
  return (
    <>
      {name !== undefined && (
        <>
          <span title={name}>
            Observing <b>{shorten(name, 32)}</b>
          </span>
          {isStale.value ? <Badge tone="warn">Stale</Badge> : <Badge tone="ok">Live</Badge>}
        </>
      )}
      {isReadOnly.value && <Badge tone="info">Read-only token</Badge>}
      {token.value !== '' && <button onClick={() => void signOut()}>Sign out</button>}
    </>
  )
}

/** Warns that the agent has not confirmed a sign-out. */
export function SignOutBanner() {
  if (signOutFailure.value === undefined || token.value !== '') return null
  return (
    <Banner tone="bad" title="Signing out has failed.">
      {signOutFailure.value.error.message.replace(/\.?$/, '.')} This browser has forgotten its token, but the address
      that you signed in with works until the agent stops. <button onClick={() => void signOut()}>Try again</button>
    </Banner>
  )
}

/** Shows a warning when updates stop arriving. The warning includes the age of the data. */
export function ConnectionBanner() {
  if (!isStale.value) return null
  const problem = feedError.value?.message.replace(/\.?$/, '.') ?? 'The agent’s response is overdue.'
  const hasData = cluster.value !== undefined
  return (
    <Banner tone="bad" title={hasData ? 'Updates have stopped.' : 'There is no data yet.'}>
      {hasData && `This data is ${duration(Math.round(clusterAgeMs.value / 1000) * 1000)} old. `}
      {problem} The page keeps trying.
    </Banner>
  )
}

/** Shows a warning while the observing node is cut off from some members. */
export function PartitionBanners() {
  if (cluster.value === undefined) return null
  const { name, partition, counts, members } = cluster.value
  const total = counts.alive + counts.suspect + counts.failed
  const { missing = [], brokenLinks = [] } = partition ?? {}
  // Partition detection reports a failed member only until the majority has agreed to go on without it.
  const failed = members.filter(({ status }) => status === 'failed').map((member) => member.name)
  const unreachable = [...new Set([...missing, ...failed])]
  return (
    <>
      {partition?.quorumStatus === 'minority' ? (
        <Banner tone="bad" title="This node is in a minority.">
          {name} cannot reach {number(missing.length)} of {count(partition.members, 'member')}: {list(missing)}. They
          are down or behind a partition, so this page may be out of date.
          {!partition.mayWrite && ' The partition policy forbids writes here.'}
        </Banner>
      ) : partition?.quorumStatus !== 'majority' && counts.failed > total / 2 ? (
        <Banner tone="bad" title="Most members are unreachable.">
          {name} has marked {number(counts.failed)} of {count(total, 'member')} as failed. They are down or behind a
          partition, so this page may be out of date.
        </Banner>
      ) : (
        unreachable.length > 0 && (
          <Banner tone="warn" title="Some members are unreachable.">
            {name} cannot reach {list(unreachable)}.
          </Banner>
        )
      )}
      {brokenLinks.length > 0 && (
        <Banner tone="warn" title="Some members cannot reach each other.">
          Check the firewalls for{' '}
          {list(brokenLinks.map(({ from, to, isOneWay }) => `${from} ${isOneWay ? '→' : '↔'} ${to}`))}.
        </Banner>
      )}
    </>
  )
}

const MAX_LISTED = 5

/** Formats a list of names: the first few, followed by a count of the rest. */
export function list(names: readonly string[]): string {
  const rest = names.length - MAX_LISTED
  return `${names.slice(0, MAX_LISTED).join(', ')}${rest > 0 ? ` and ${number(rest)} more` : ''}`
}

import type { PartitionEvent, PartitionView } from 'hearsay'
import type { BrokenLink } from 'hearsay/unstable/admin'
import { escapeForTerminal } from 'hearsay-common'

/** Formats a partition event as one line. */
export function describePartition(event: PartitionEvent): string {
  switch (event.type) {
    case 'partition':
      return `quorum   ${describeQuorum(event.view)}`
    case 'linkBroken':
      return `link     ${describeLink(event.link)} ${event.link.isBroken ? 'is down' : 'is restored'}`
    case 'healing': {
      const { phase, done, total } = event.progress
      return `healing  ${phase}: ${done} of ${total}`
    }
    case 'healed': {
      const { returned, missingMs, isComplete } = event.report
      const seconds = (missingMs / 1000).toFixed(0)
      return `healed   ${escapeForTerminal(returned.join(', '))} returned after ${seconds} s${isComplete ? '' : '; recovery is incomplete'}`
    }
  }
}

/** Returns "web-1 → web-2", or "web-1 ↔ web-2" if both directions are down. */
export function describeLink({ from, to, isOneWay }: BrokenLink): string {
  return `${escapeForTerminal(from)} ${isOneWay ? '→' : '↔'} ${escapeForTerminal(to)}`
}

/** Returns, for example, "majority of 5 members, missing: web-1". */
export function describeQuorum({ quorumStatus, members, missing }: PartitionView): string {
  if (quorumStatus === 'forming') return 'forming: too few members have joined'
  const detail = missing.length === 0 ? 'none missing' : `missing: ${escapeForTerminal(missing.join(', '))}`
  return `${quorumStatus} of ${members} members, ${detail}`
}

import { visible } from '../../../../hearsay/src/base/visible-text.ts'
import type { CutLink, PartitionNodeEvent, PartitionView } from '../../../../hearsay/src/node/partition-api.ts'

/** What is told of partitions, in one line. */
export function describePartition(event: PartitionNodeEvent): string {
  switch (event.type) {
    case 'partition':
      return `standing ${describeStanding(event.view)}`
    case 'linkCut':
      return `link     ${describeLink(event.link)} ${event.isCut ? 'is cut' : 'works again'}`
    case 'healing': {
      const { phase, done, total } = event.progress
      return `healing  ${phase}: ${done} of ${total}`
    }
    case 'healed': {
      const { returned, missedMs, isComplete } = event.report
      const seconds = (missedMs / 1000).toFixed(0)
      return `healed   ${visible(returned.join(', '))} had been missing for ${seconds} s${isComplete ? '' : '; not all is well'}`
    }
  }
}

/** "web-1 → web-2", or "↔" if neither reaches the other. */
export function describeLink({ from, to, isOneWay }: CutLink): string {
  return `${visible(from)} ${isOneWay ? '→' : '↔'} ${visible(to)}`
}

/** "majority of 5 members, missing: web-1". */
export function describeStanding({ standing, members, missing }: PartitionView): string {
  if (standing === 'forming') return 'forming: too few have come yet'
  const who = missing.length === 0 ? 'nobody is missing' : `missing: ${visible(missing.join(', '))}`
  return `${standing} of ${members} members, ${who}`
}

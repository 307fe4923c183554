import { visible } from '../../../../hearsay/src/base/visible-text.ts'
import type { MemberFact, ProbeFailure } from '../../../../hearsay/src/node/diagnosis/chronicle-api.ts'

/** What a node remembers of a member, in one line without its time. */
export function describeFact(fact: MemberFact): string {
  switch (fact.type) {
    case 'join':
      return `is there, with incarnation ${fact.incarnation}`
    case 'leave':
      return 'left on purpose'
    case 'refute':
      return `refuted the suspicion, with incarnation ${fact.incarnation}`
    case 'reap':
      return 'forgotten'
    case 'probe':
      return describeProbe(fact)
    case 'silence':
      return `its heartbeats have stopped: φ ${fact.phi.toFixed(1)}, suspicious from ${fact.threshold} on`
    case 'suspect':
      return `suspected by ${visible(fact.by)}${refusal(fact.refused)}`
    case 'second':
      return `suspected by ${visible(fact.by)} too${refusal(fact.refused)}`
    case 'fail':
      return fact.by === null ? 'held for dead' : `held for dead, by the verdict of ${visible(fact.by)}`
    case 'plane':
      return `${fact.plane}s from here ${fact.isUp ? 'get through again' : 'do not get through, others do'}`
    case 'conflict':
      return `its name is also claimed by ${visible(fact.claimant)}`
    case 'accused':
      return `accused by ${visible(fact.by)}, and refuted that`
  }
}

function refusal(refused: boolean): string {
  return refused ? ', whom its host refused a connection' : ''
}

/** "did not answer a probe of this node: no ack within 1000 ms, 1 helper did not reach it either, the connection was refused". */
function describeProbe({ times, afterMs, helpers, nacks, stream }: ProbeFailure): string {
  const probes = times === 1 ? 'a probe' : `${times} probes`
  const ways = [`no ack within ${afterMs.toFixed(0)} ms`, ...describeHelp(helpers, nacks), ...STREAMS[stream]]
  return `did not answer ${probes} of this node: ${ways.join(', ')}`
}

function describeHelp(helpers: number, nacks: number): string[] {
  if (helpers === 0) return ['nobody else could be asked']
  const whom = helpers === 1 ? '1 other' : `${helpers} others`
  return [nacks === 0 ? `nor through ${whom}` : `nor through ${whom}, of whom ${nacks} said so`]
}

const STREAMS: Readonly<Record<ProbeFailure['stream'], readonly string[]>> = {
  untried: [],
  silent: ['nor over TCP'],
  refused: ['and its host refused a connection over TCP'],
}

import { counted, type Measured } from '../measured.ts'
import type { StudyParameters } from '../study.ts'
import { GOSSIP } from './app.ts'

/** Answers the study's question. */
export function answer(
  { value, percent }: Measured,
  { nodes, servers, uniformShare }: StudyParameters<'servers' | 'uniformShare'>,
): string[] {
  const starved = (strategy: string): string => {
    const states = value(`${strategy}-starved-states`)
    return states === 0 ? 'no state is starved' : `${counted(states, 'state is', 'states are')} starved`
  }
  const saving =
    value('bytes-saved-percent') > 0 ? `saves ${percent('bytes-saved-percent', 0)} of the bytes` : 'saves no bytes'
  const savesFewerBytes = value('bytes-saved-percent') < value('copies-saved-percent')
  const isPreferenceUseless = value('weights-only-copies-percent') >= 80
  const missesItems = value('weighted-worst-state-percent') < 100
  return [
    `Gossip by language ${saving} compared with uniform gossip, a regional post reaches ${percent('weighted-relevant-reach-percent')} of the servers of its language, and ${starved('weighted')}.`,
    `Among the ${servers} servers, regional posts need ${percent('copies-saved-percent', 0)} fewer copies than with uniform gossip.${savesFewerBytes ? ' The saving in bytes is smaller, because the bytes include the national posts, which every server needs.' : ''}`,
    `With the preference only, a regional post reaches ${percent('weights-only-copies-percent')} of all servers.${isPreferenceUseless ? ' Once a server of another language gets the post, it spreads the post in that language too. So the saving comes from not forwarding such posts.' : ''}`,
    `In this run, ${(100 * uniformShare).toFixed()}% of the offers ignore the language. Without those offers, ${starved('no-floor')}. With them, the worst-served state receives ${percent('weighted-worst-state-percent', 0)} of the national posts.${missesItems ? ` It misses the rest by chance: each server offers a post ${GOSSIP.k} times and then stops, and nothing repairs a miss.` : ''}`,
    `To simulate so many servers, the comparison runs only the part of hearsay that spreads posts. As a check, we also ran gossip by language on ${nodes} complete hearsay nodes. There, a regional post reaches ${percent('nodes-relevant-reach-percent')} of the servers of its language, and ${starved('nodes')}.`,
  ]
}

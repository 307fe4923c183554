import type { HearsayNode } from 'hearsay'
import { formatDurationUnits } from 'hearsay-common'
import type { Conclusion, Evidence } from './explain.ts'

const ADVICE = {
  score: 'Check its version and its input. If the validator on this node is wrong,',
  proof: 'Its key is compromised or in use twice: revoke it. Otherwise,',
  operator: 'To end that now,',
}

/** Adds a member's quarantine and reputation details to an existing explanation (`status`). */
export function explainQuarantine(
  node: HearsayNode,
  name: string,
  status: Conclusion,
  views: Evidence['witnesses'],
): Conclusion {
  const { quarantined, scores, threshold, quarantinedBy } = node.reputation.list()
  const current = quarantined.find((one) => one.name === name)
  const worst = scores.find((one) => one.name === name)
  const others = views
    .filter(
      ({ entries }) =>
        entries.findLast(({ type }) => type === 'quarantine' || type === 'release')?.type === 'quarantine',
    )
    .flatMap(({ from }) => (from === node.name ? [] : from))
  const elsewhere = `It is quarantined by ${others.join(', ')}.`
  const add = (text: string, advice = status.advice): Conclusion => {
    const isHealthy = status.conclusion.endsWith('no recent problems.')
    return { ...status, conclusion: `${isHealthy ? `${name} is alive.` : status.conclusion} ${text}`, advice }
  }
  if (current !== undefined) {
    const { reason, offenses, endsAt, cause } = current
    const remaining = formatDurationUnits(Math.max(0, endsAt - node.diagnosis.now))
    const text = `This node has quarantined it for another ${remaining} (offense ${offenses}): ${reason}.`
    return add(
      others.length > 0 ? `${text} ${elsewhere}` : text,
      `${ADVICE[cause]} run "hearsay quarantine release ${name}".`,
    )
  }
  const accusers = name === node.name ? quarantinedBy : quarantinedBy.filter((other) => other === name)
  if (accusers.length > 0)
    return add(`This node is quarantined by ${accusers.join(', ')}.`, `Run "hearsay why ${node.name}" there.`)
  if (others.length > 0)
    return add(
      elsewhere,
      'Check their reasons, which --all-views shows. If they are right, repair or revoke the member.',
    )
  if (worst === undefined) return status
  const { score, accepted, rejected, scope } = worst
  const figures = `${rejected} of ${accepted + rejected} messages rejected in scope "${scope}"`
  return add(`Its score is ${score.toFixed(1)}, and quarantine starts at ${threshold}: ${figures}.`)
}

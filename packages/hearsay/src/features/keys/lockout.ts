import type { PluginContext } from '../../node/plugin.ts'
import type { Finding } from '../../transport/ports.ts'
import { isLive } from './key-query-client.ts'

/** Matches the reason of a failed join if either side could not decrypt the other's message. */
const WRONG_KEY = /no installed key/i
/** How long a refusal counts. Seeds and failed members are tried again about every 30 seconds. */
const REFUSAL_MS = 120_000
/** The members are counted this long after one is gone, so that a mass failure causes few counts. */
const COUNT_DELAY_MS = 1000

/**
 * Reports the finding `ERR_LOCKED_OUT`, which fails the readiness probes, while this node is in a minority that the
 * other members refuse for its key. A refusal alone is not enough: it may come from one misconfigured host. Only a
 * majority can have rotated the key.
 */
export function diagnoseLockout(context: PluginContext): void {
  const { node, host, membership } = context
  /** The size of the cluster when this node last became a minority, or 0. It outlasts the list of failed members. */
  let formerSize = 0
  let refusal: { readonly address: string; readonly at: number } | undefined
  const isMinority = (): boolean => {
    if (2 * membership.swim.layer.liveCount >= formerSize) formerSize = 0
    return formerSize > 0
  }
  const findings = (): Finding[] => {
    if (refusal === undefined || host.now() - refusal.at > REFUSAL_MS || !isMinority()) return []
    const message = `this node has lost most of its cluster, and ${refusal.address} has another key, probably from a rotation`
    const advice = "Copy another member's keyring file or key to this node, and restart it"
    return [{ code: 'ERR_LOCKED_OUT', message, advice }]
  }
  let isCounting = false
  membership.swim.on('member-gone', () => {
    if (isCounting) return
    isCounting = true
    host.schedule(COUNT_DELAY_MS, () => {
      isCounting = false
      const size = node.members().filter((member) => isLive(member) || member.status === 'failed').length
      formerSize = Math.max(formerSize, size)
      isMinority()
    })
  })
  const onRefusal = (address: string): void => {
    refusal = { address, at: host.now() }
    for (const { code, message, advice } of findings()) context.warn({ code, message: `${message}. ${advice}` })
  }
  membership.swim.on('join-failed', ({ peer, reason }) => {
    if (WRONG_KEY.test(reason)) onRefusal(membership.addressOf(peer))
  })
  context.onEvent((event) => {
    const { code, peer } = event.type === 'warning' ? event.warning : {}
    if (code !== 'ERR_WRONG_KEY' || peer === undefined) return
    if (node.members().some((member) => member.host === peer && !member.self)) onRefusal(peer)
  })
  context.diagnose(findings)
}

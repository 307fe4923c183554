import { HearsayError, isVisitor } from 'hearsay-common'
import type { Plugin, PluginContext } from '../../node/plugin.ts'
import type { Trust } from '../../node/trust.ts'
import type { EvidenceApi, EvidenceEvent } from './api.ts'
import { REVOCATION_BYTES } from './formats.ts'
import { Proofs, type Spreader } from './proofs.ts'
import { Audit } from './protocol/audit.ts'
import { EvidenceGossip } from './protocol/evidence-gossip.ts'
import { checkProof } from './protocol/proof.ts'
import { AUDIT_PROTOCOL, EVIDENCE_PROTOCOL } from './protocol/protocol.ts'
import { Revocations } from './revocations.ts'

export type * from './api.ts'
export { describeProof, parseText, signRevocation } from './formats.ts'
export { checkProof } from './protocol/proof.ts'

const WITHOUT_STRICT_MODE: EvidenceApi = {
  revoke: () => Promise.reject(new HearsayError('ERR_UNSUPPORTED', 'members have keys to revoke only in strict mode')),
  publicKeys: () => ({}),
  revocations: () => [],
  proofs: () => [],
}

/**
 * The default plugin that detects equivocation. It also spreads proofs and revocations. It does nothing outside strict
 * mode.
 *
 * @example
 * function setup(context: PluginContext): void {
 *   console.log(context.use(evidence()).revocations())
 * }
 */
export function evidence(): Plugin<EvidenceApi, EvidenceEvent> {
  return { name: 'evidence', setup: (context) => (context.trust ? start(context, context.trust) : WITHOUT_STRICT_MODE) }
}

function start(context: PluginContext<EvidenceEvent>, trust: Trust): EvidenceApi {
  const { name } = context.node
  const held = new Map<string, Uint8Array>()
  const lacks = (id: string): boolean => !proofs.has(id) && !revocations.has(id)
  const gossip = context.mount(EVIDENCE_PROTOCOL, (env, peers) => new EvidenceGossip(env, peers, name, { held, lacks }))
  const audit = context.mount(AUDIT_PROTOCOL, (env, peers) => new Audit(env, peers, name, trust))
  const spreader: Spreader = {
    add(id, item) {
      held.set(id, item)
      context.run(() => gossip.layer.spread(id))
    },
    delete: (id) => void held.delete(id),
  }
  const proofs: Proofs = new Proofs(context, trust, spreader)
  const revocations: Revocations = new Revocations(context, trust, spreader)
  trust.onStatement((statement, signer) => context.run(() => audit.layer.observe(statement, signer)))
  audit.on('proof', ({ proof }) => proofs.add(proof))
  gossip.on('item', ({ sender, item }) => {
    const kind = item.length === REVOCATION_BYTES ? 'revocation' : 'proof'
    const result = kind === 'proof' ? checkProof(item, (one) => audit.layer.verify(one)) : revocations.receive(item)
    if (typeof result === 'object') proofs.add(result)
    else if (result === 'invalid') trust.reportForgery(sender, kind)
    else if (result === 'untrusted') {
      const message = `ignored a ${kind} whose signer is unknown: all members need the same strict.operators and strict.allow`
      context.warn({ code: 'ERR_UNTRUSTED', message, peer: sender })
    }
  })
  return {
    revoke: (target, options = {}) => revocations.submit(target, options),
    publicKeys() {
      const visitors = [...context.membership.swim.layer.members()].map(({ node }) => node).filter(isVisitor)
      const names = [...context.node.members().map((member) => member.name), ...visitors]
      return Object.fromEntries(names.map((one) => [one, trust.publicKeyOf(one) ?? '']))
    },
    revocations: () => revocations.list(),
    proofs: () => proofs.list(),
  }
}

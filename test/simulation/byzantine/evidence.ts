import { encodeUtf8 } from 'hearsay-common'
import type { Env } from '../../../packages/hearsay/src/core/env.ts'
import type { Protocol } from '../../../packages/hearsay/src/core/protocol.ts'
import type { SignedStatement } from '../../../packages/hearsay/src/core/signatures.ts'
import { encodeStatements } from '../../../packages/hearsay/src/features/evidence/protocol/proof.ts'
import {
  AUDIT_PROTOCOL,
  EVIDENCE_PROTOCOL,
  LAZY_PUSH_TAGS,
  type LazyPushMessage,
} from '../../../packages/hearsay/src/features/evidence/protocol/protocol.ts'
import type { Plugin, PluginContext } from '../../../packages/hearsay/src/node/plugin.ts'
import type { Trust } from '../../../packages/hearsay/src/node/trust.ts'

/** Switches the defence off: the node neither audits nor takes proofs and revocations. */
export const withoutEvidence: Plugin = { name: 'evidence', replacesDefault: true, setup: () => ({}) }

/**
 * Replaces the evidence plugin with a colluder's. It takes its places as an auditor and a relay, and drops everything.
 * `node.evidenceAttack` has its other attacks. It requires strict mode.
 */
export const evidenceAttacker: Plugin<{ readonly evidenceAttack: EvidenceAttack }> = {
  name: 'evidence',
  replacesDefault: true,
  setup: (context) => ({ evidenceAttack: new EvidenceAttack(context) }),
}

type Send = (message: LazyPushMessage, to?: readonly string[]) => void

/** The attacks of one member on proofs and revocations. Recipients are given by name, and are all others by default. */
export class EvidenceAttack {
  /** The latest valid statements of other members that this node has seen. */
  readonly captured: SignedStatement[] = []
  readonly sendEvidence: Send
  readonly sendAudit: Send
  readonly #trust: Trust

  constructor(context: PluginContext) {
    this.#trust = context.trust as Trust
    this.sendEvidence = mountSilently(context, EVIDENCE_PROTOCOL)
    this.sendAudit = mountSilently(context, AUDIT_PROTOCOL)
    this.#trust.onStatement((statement, { name }) => {
      if (name !== context.node.name && this.captured.push({ ...statement }) > 64) this.captured.shift()
    })
  }

  /** Signs a statement with the attacker's own key. */
  sign(stream: string, first: number, text: string, last: number = first): SignedStatement {
    const statement = { stream, first, last, digest: this.#trust.hash(encodeUtf8(text)) }
    return { ...statement, signature: this.#trust.signStatement(statement) }
  }

  /** Sends two statements as a proof. */
  accuse(a: SignedStatement, b: SignedStatement, to?: readonly string[]): void {
    this.sendEvidence({ tag: LAZY_PUSH_TAGS.items, items: [encodeStatements([a, b])] }, to)
  }

  /** Sends false proofs against the signer of a statement, by default the latest one. Returns whether there is one. */
  frame(real: SignedStatement | undefined = this.captured.at(-1), to?: readonly string[]): boolean {
    if (real === undefined) return false
    const own = this.sign(real.stream, real.first, 'something else')
    for (const other of [real, own, { ...own, signature: real.signature }]) this.accuse(real, other, to)
    return true
  }
}

function mountSilently(context: PluginContext, protocol: Protocol<LazyPushMessage>): Send {
  const ignore = (): void => {}
  const { layer, peers } = context.mount(protocol, (env: Env<LazyPushMessage>) => {
    return { env, start: ignore, onMessage: ignore, onTimer: ignore, onEvent: ignore }
  })
  return (message, to) =>
    context.run(() => {
      for (const peer of to?.flatMap((name) => peers.peerOf(name) ?? []) ?? peers.neighbors)
        layer.env.send(peer, message, 'connection')
    })
}

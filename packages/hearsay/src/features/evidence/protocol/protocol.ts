import { BYTES, list, record, TEXT } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'
import type { Proof } from './proof.ts'

/** The message tags that the evidence protocol and the audit protocol share. */
export const LAZY_PUSH_TAGS = { offer: 0, request: 1, items: 2 } as const
/** The maximum number of ids in one message. */
export const MAX_IDS = 4096
/** The maximum number of items in one message. Each item is smaller than 8 KiB. */
export const MAX_ITEMS = 16

/**
 * A message of the lazy push exchange: a node offers ids, the peer requests the items that it lacks, and the node sends
 * them.
 */
export type LazyPushMessage =
  | { readonly tag: 0 | 1; readonly ids: readonly string[] }
  | { readonly tag: 2; readonly items: readonly Uint8Array[] }

/**
 * The events of a lazy push layer. `item` carries an unverified proof or revocation from a member. `proof` carries a
 * proof that this node discovered.
 */
export type LazyPushEvent =
  | { readonly type: 'item'; readonly sender: string | undefined; readonly item: Uint8Array }
  | { readonly type: 'proof'; readonly proof: Proof }

const IDS = record({ ids: list(TEXT, MAX_IDS) })

/** The wire protocol of `EvidenceGossip`. Its items are proofs and revocations. */
export const EVIDENCE_PROTOCOL: Protocol<LazyPushMessage, LazyPushEvent> = {
  name: 'evidence',
  id: 42,
  version: 1,
  tags: LAZY_PUSH_TAGS,
  codecs: { 0: IDS, 1: IDS, 2: record({ items: list(BYTES, MAX_ITEMS) }) },
  trafficClass: () => 'control',
  bypassesQuarantine: true,
}

/** The wire protocol of `Audit`. Its items are signed statements. */
export const AUDIT_PROTOCOL: Protocol<LazyPushMessage, LazyPushEvent> = {
  ...EVIDENCE_PROTOCOL,
  name: 'audit',
  id: 43,
  trafficClass: () => 'messages',
  bypassesQuarantine: false,
}

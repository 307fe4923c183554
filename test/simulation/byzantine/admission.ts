import { encodeKeyResponse, encodeNameHolder } from '../../../packages/hearsay/src/codec/index.ts'
import type { Env, PeerId } from '../../../packages/hearsay/src/core/env.ts'
import { type Message, packet } from '../../../packages/hearsay/src/core/message.ts'
import type { Plugin } from '../../../packages/hearsay/src/node/plugin.ts'
import { SERF_TAGS } from '../../../packages/hearsay/src/membership/serf/messages.ts'
import {
  type Ack,
  type Alive,
  type Suspect,
  SWIM_TAGS,
} from '../../../packages/hearsay/src/membership/swim/messages.ts'
import { SERF_VERSIONS } from '../../../packages/hearsay/src/membership/swim/versions.ts'

/** The attacks that admission control defends against. Victims are given by name. Invented names start with `ghost-`. */
export interface AdmissionAttacks {
  /**
   * Announces members that do not exist, and returns their names.
   * @param kind - `silent`: each at an unused address. `answering`: all at the attacker's address, which acks their pings.
   *   `left`: each leaves at once, so that it is never probed.
   */
  invent(victim: string, count: number, kind?: 'silent' | 'answering' | 'left'): string[]
  /** Confirms a suspicion in invented names. */
  confirmSuspicion(victim: string, suspect: string, names: readonly string[]): void
  /** Claims the victim's name at another address, and answers the votes that follow in invented names. */
  stealName(victim: string, names: readonly string[]): void
  /** Rejects every key query in an invented name. */
  vetoKeyQueries(): void
  /** Acks the sequence numbers that follow the last one that the victim was seen to use. Call it repeatedly. */
  guessAcks(victim: string): void
  /** Acks every indirect probe without pinging its target. */
  vouchForAll(): void
}

const NOTHING = new Uint8Array(0)
const PER_PACKET = 10
const GUESSES = 20

/** Adds `admissionAttacks` to an otherwise ordinary node. It does nothing until one of them is called. */
export function admissionAttacker(): Plugin<{ readonly admissionAttacks: AdmissionAttacks }> {
  return {
    name: 'admission-attacker',
    setup(context) {
      const { membership, node } = context
      const swim = membership.swim.layer
      const idle = (): void => {}
      const { env } = context.mountLocal((own: Env) => ({
        env: own,
        start: idle,
        onMessage: idle,
        onTimer: idle,
        onEvent: idle,
      })).layer
      const lastSequences = new Map<string, number>()
      const responses = new Map<string, { readonly names: readonly string[]; readonly payload: Uint8Array }>()
      const answered = new Set<string>()
      let isVouching = false
      let invented = 0

      const send = (to: PeerId, parts: readonly Message[]): void =>
        context.run(() => {
          for (let at = 0; at < parts.length; at += PER_PACKET)
            env.send(to, packet(parts.slice(at, at + PER_PACKET), false), 'datagram')
        })
      const peerOf = (name: string): PeerId => membership.peerOf(name) as PeerId
      const unusedAddress = (n: number): Uint8Array => Uint8Array.of(127, 77, (n >> 8) & 255, n & 255)
      const ack = (sequence: number): Ack => ({ tag: SWIM_TAGS.ack, sequence, payload: NOTHING })
      const alive = (name: string, peer: PeerId): Alive => {
        return { tag: SWIM_TAGS.alive, incarnation: 1, node: name, peer, meta: NOTHING, versions: SERF_VERSIONS }
      }

      const onMessage = swim.onMessage.bind(swim)
      swim.onMessage = (from, message) => {
        if (message.tag === SWIM_TAGS.ping && message.sourceNode)
          lastSequences.set(message.sourceNode, message.sequence)
        const isForged =
          (message.tag === SWIM_TAGS.ping && answered.has(message.node)) ||
          (message.tag === SWIM_TAGS.indirectPing && isVouching)
        if (isForged) send(from, [ack(message.sequence)])
        else onMessage(from, message)
      }
      const serf = membership.serf.layer
      const onSerfMessage = serf.onMessage.bind(serf)
      serf.onMessage = (from, message) => {
        const response = message.tag === SERF_TAGS.query && responses.get(message.name)
        if (response && message.source !== undefined) {
          const fields = { tag: SERF_TAGS.queryResponse, ltime: message.ltime, id: message.id, flags: 0 }
          send(
            message.source,
            response.names.map((name) => ({ ...fields, from: name, payload: response.payload })),
          )
        }
        onSerfMessage(from, message)
      }

      const admissionAttacks: AdmissionAttacks = {
        invent: (victim, count, kind = 'silent') =>
          Array.from({ length: Math.ceil(count / PER_PACKET) }).flatMap((_, batch) => {
            const members = Array.from({ length: Math.min(PER_PACKET, count - batch * PER_PACKET) }, () => {
              const peer = kind === 'answering' ? env.self : membership.addresses.peerAt(unusedAddress(invented), 9)
              return alive(`ghost-${node.name}-${invented++}`, peer)
            })
            const names = members.map((member) => member.node)
            const leave = (name: string) => ({ tag: SWIM_TAGS.dead, incarnation: 1, node: name, from: name })
            send(peerOf(victim), kind === 'left' ? members.flatMap((one) => [one, leave(one.node)]) : members)
            if (kind === 'answering') for (const name of names) answered.add(name)
            return names
          }),
        confirmSuspicion(victim, suspect, names) {
          const incarnation = node.member(suspect)?.incarnation ?? 1
          const accuse = (from: string): Suspect => ({ tag: SWIM_TAGS.suspect, incarnation, node: suspect, from })
          send(peerOf(victim), names.map(accuse))
        },
        stealName(victim, names) {
          const holder = { name: victim, ip: unusedAddress(0xffff), port: 9, tags: {}, versions: SERF_VERSIONS }
          responses.set('_serf_conflict', { names, payload: encodeNameHolder({ ...holder, status: 'alive' }) })
          send(peerOf(victim), [alive(victim, membership.addresses.peerAt(holder.ip, holder.port))])
        },
        vetoKeyQueries() {
          const payload = encodeKeyResponse({ isSuccess: false, message: 'refuses', keys: [], primaryKey: '' })
          for (const operation of ['install-key', 'use-key', 'remove-key', 'list-keys'])
            responses.set(`_serf_${operation}`, { names: ['ghost-veto'], payload })
        },
        guessAcks(victim) {
          const last = lastSequences.get(victim) ?? 0
          send(
            peerOf(victim),
            Array.from({ length: GUESSES }, (_, i) => ack((last + 1 + i) >>> 0)),
          )
        },
        vouchForAll() {
          isVouching = true
        },
      }
      return { admissionAttacks }
    },
  }
}

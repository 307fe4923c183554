import { plural, sampleItems } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { Peers } from '../../core/ports.ts'
import { type Context, memberOf } from '../../plugin-api/context.ts'
import type { ConfirmOptions } from '../topics/index.ts'
import { type Answer, CONFIRM_TAGS, type ConfirmMessage, MAX_BATCH } from './protocol.ts'

const MAX_REASONS = 8

/** A message that needs confirmations. */
export interface Question {
  readonly subject: string
  readonly digest: string
  readonly done: (error?: Error) => void
}

interface Poll extends Question {
  readonly quorum: number
  readonly asked: readonly string[]
  /** The members that were asked and have not answered yet. Only the first answer from each of them counts. */
  readonly awaited: Set<string>
  confirmations: number
}

/** Asks a sample of members to confirm messages, and counts their answers. */
export class Polls {
  readonly #context: Context
  readonly #peers: Peers
  readonly #send: (to: PeerId, message: ConfirmMessage) => void
  readonly #polls = new Map<string, Poll>()

  constructor(context: Context, peers: Peers, send: (to: PeerId, message: ConfirmMessage) => void) {
    this.#context = context
    this.#peers = peers
    this.#send = send
  }

  /** Picks one random sample of members, and asks them about a batch of messages from one publisher. */
  start(topic: string, publisher: string, questions: readonly Question[], options: ConfirmOptions): void {
    const { quorum, timeoutMs = 5000 } = options
    const peers = this.#sample(publisher, options)
    const asked = peers.map((peer) => this.#peers.nameOf(peer) as string)
    const shortage = asked.length < quorum ? this.#describeShortage(publisher, asked, options) : undefined
    const subjects: string[] = []
    let remaining = 0
    const cancel = this.#context.host.schedule(Math.ceil(timeoutMs), () => {
      for (const subject of subjects) {
        const poll = this.#polls.get(subject)
        if (poll?.asked === asked) this.#finish(poll, `${poll.awaited.size} did not answer within ${timeoutMs} ms`)
      }
    })
    for (const { subject, digest, done } of questions) {
      if (shortage !== undefined) done(noQuorum(shortage))
      else if (this.#polls.has(subject)) done(noQuorum('another message with its id is being confirmed'))
      else {
        const finish = (error?: Error): void => {
          if (--remaining === 0) cancel()
          done(error)
        }
        this.#polls.set(subject, {
          subject,
          digest,
          done: finish,
          quorum,
          asked,
          awaited: new Set(asked),
          confirmations: 0,
        })
        remaining = subjects.push(subject)
      }
    }
    if (remaining === 0) cancel()
    for (let i = 0; i < subjects.length; i += MAX_BATCH) {
      const message = { tag: CONFIRM_TAGS.ask, topic, subjects: subjects.slice(i, i + MAX_BATCH) }
      for (const peer of peers) this.#send(peer, message)
    }
  }

  onAnswer(from: PeerId, { subject, digest }: Answer): void {
    const poll = this.#polls.get(subject)
    if (poll?.awaited.delete(this.#peers.nameOf(from) ?? '') !== true) return
    if (digest === poll.digest) poll.confirmations++
    if (poll.confirmations === poll.quorum) this.#finish(poll)
    else if (poll.confirmations + poll.awaited.size < poll.quorum) this.#finish(poll, 'too many have declined')
  }

  #finish({ subject, done, confirmations, quorum, asked }: Poll, problem?: string): void {
    this.#polls.delete(subject)
    done(
      problem === undefined
        ? undefined
        : noQuorum(`it has ${confirmations} of ${quorum} confirmations, and of ${asked.join(', ')}, ${problem}`),
    )
  }

  /** Returns an error message that explains why too few members are available to confirm a publication. */
  #describeShortage(publisher: string, eligible: readonly string[], { quorum, names }: ConfirmOptions): string {
    const { node, membership } = this.#context
    const reason = (name: string): string => {
      if (name === publisher) return 'is the publisher'
      if (name === node.name) return 'is the subscriber'
      if (this.#peers.peerOf(name) !== undefined) return 'lacks the tags'
      if (!['alive', 'suspect'].includes(node.member(name)?.status ?? '')) return 'is not a live member'
      const isExcluded = membership.isExcluded(membership.peerOf(name) as PeerId)
      return isExcluded ? 'is separated from this node by a quarantine' : 'lacks the crossValidation plugin'
    }
    const others = (names ?? node.members().map(({ name }) => name)).filter((name) => !eligible.includes(name))
    const reasons = others.slice(0, MAX_REASONS).map((name) => `; ${name} ${reason(name)}`)
    return `it needs ${plural(quorum, 'confirmation')}, but can ask ${plural(eligible.length, 'member')}${reasons.join('')}`
  }

  /**
   * Picks random members to ask. The random source is secret, so a publisher cannot predict which members are picked.
   */
  #sample(publisher: string, options: ConfirmOptions): PeerId[] {
    const { quorum, names, tags = {}, members = names?.length ?? 2 * quorum - 1 } = options
    const required = Object.entries(tags)
    const named = names?.flatMap((name) => this.#peers.peerOf(name) ?? [])
    const eligible = (named === undefined ? this.#peers.neighbors : [...new Set(named)]).filter(
      (peer) =>
        this.#peers.nameOf(peer) !== publisher &&
        required.every(([tag, value]) => memberOf(this.#context, peer)?.tags[tag] === value),
    )
    const random = (): number => this.#context.host.crypto.randomBytes(4).reduce((word, byte) => 256 * word + byte)
    return sampleItems(eligible, members, random)
  }
}

function noQuorum(problem: string): Error {
  return new Error(`the message was not confirmed: ${problem}`)
}

import { AddressBook } from '../../packages/hearsay/src/core/address-book.ts'
import type { PeerId } from '../../packages/hearsay/src/core/env.ts'
import type { Message } from '../../packages/hearsay/src/core/message.ts'
import { RecordingEnv } from '../../packages/hearsay/src/core/recording-env.ts'
import { SwimContext } from '../../packages/hearsay/src/membership/swim/context.ts'
import { SuspectNotifier } from '../../packages/hearsay/src/membership/swim/suspect-notifier.ts'
import { MemberTable } from '../../packages/hearsay/src/membership/swim/member-table.ts'
import { type MemberRecord, SWIM_TAGS } from '../../packages/hearsay/src/membership/swim/messages.ts'
import { swimOptions } from '../../packages/hearsay/src/membership/swim/options.ts'
import { TransportHealth } from '../../packages/hearsay/src/membership/swim/transport-health.ts'
import { PushPullExchange } from '../../packages/hearsay/src/membership/swim/push-pull.ts'
import { StateRules } from '../../packages/hearsay/src/membership/swim/rules.ts'
import { BARE_VERSIONS } from '../../packages/hearsay/src/membership/swim/versions.ts'

const IDLE = { start: () => {}, onMessage: () => {}, onTimer: () => {}, onEvent: () => {} }

/** The SWIM state transitions of a node named "self", with gossip captured in an array. */
export class SwimMachine {
  readonly env: RecordingEnv
  readonly book: AddressBook = new AddressBook()
  readonly context: SwimContext
  readonly rules: StateRules
  /** The messages that would have been gossiped, oldest first. */
  readonly updates: Message[] = []
  readonly #exchange: PushPullExchange

  constructor(deadNodeReclaimMs = 0) {
    this.env = new RecordingEnv({ self: this.peer('127.0.0.1', 7946) })
    this.context = new SwimContext({
      env: this.env,
      options: swimOptions('lan', { deadNodeReclaimMs }),
      node: 'self',
      versions: BARE_VERSIONS,
      wallClock: () => 0,
      formerIncarnation: undefined,
      metaSize: (meta) => meta.length,
      table: new MemberTable(),
      transports: new TransportHealth(() => {}),
    })
    const notifier = new SuspectNotifier(this.context, () => {})
    this.rules = new StateRules(
      this.context,
      { broadcast: (message) => this.updates.push(message), cancel() {} },
      notifier,
      () => {},
    )
    this.#exchange = new PushPullExchange(this.context, this.rules)
    this.rules.announceSelf(new Uint8Array(0))
    this.updates.length = 0
  }

  get health(): number {
    return this.context.awareness.score
  }

  peer(host: string, port: number): PeerId {
    return this.book.internText(host, port) as PeerId
  }

  /** Advances time without running timer handlers. */
  advance(ms: number): void {
    this.env.advance(IDLE, ms)
  }

  /** Merges a remote member list. */
  merge(members: readonly MemberRecord[]): void {
    const reply = { tag: SWIM_TAGS.pushPullReply, join: false, members, state: undefined } as const
    this.#exchange.onReply(this.peer('127.0.0.9', 9), reply)
  }
}

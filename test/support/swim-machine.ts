import { AddressBook } from '../../packages/hearsay/src/core/address-book.ts'
import type { PeerId } from '../../packages/hearsay/src/core/env.ts'
import type { Message } from '../../packages/hearsay/src/core/message.ts'
import { RecordingEnv } from '../../packages/hearsay/src/core/recording-env.ts'
import { SWIM_TAGS } from '../../packages/hearsay/src/core/tags.ts'
import { SwimContext } from '../../packages/hearsay/src/protocols/membership/swim/context.ts'
import { Hearing } from '../../packages/hearsay/src/protocols/membership/swim/hearing.ts'
import { MemberTable } from '../../packages/hearsay/src/protocols/membership/swim/member-table.ts'
import type { MemberRecord } from '../../packages/hearsay/src/protocols/membership/swim/messages.ts'
import { swimOptions } from '../../packages/hearsay/src/protocols/membership/swim/options.ts'
import { Planes } from '../../packages/hearsay/src/protocols/membership/swim/planes.ts'
import { PushPullExchange } from '../../packages/hearsay/src/protocols/membership/swim/push-pull.ts'
import { Rules } from '../../packages/hearsay/src/protocols/membership/swim/rules.ts'
import { BARE_VERSIONS } from '../../packages/hearsay/src/protocols/membership/swim/versions.ts'

const IDLE = { start: () => {}, onMessage: () => {}, onTimer: () => {}, onEvent: () => {} }

/** The rules of one node called "self", with a list in place of gossip. */
export class SwimMachine {
  readonly env: RecordingEnv
  readonly book: AddressBook = new AddressBook()
  readonly context: SwimContext
  readonly rules: Rules
  /** What the rules would gossip, oldest first. */
  readonly news: Message[] = []
  readonly #exchange: PushPullExchange

  constructor(deadNodeReclaimMs = 0) {
    this.env = new RecordingEnv({ self: this.peer('127.0.0.1', 7946) })
    this.context = new SwimContext({
      env: this.env,
      options: swimOptions('lan', { deadNodeReclaimMs }),
      node: 'self',
      versions: BARE_VERSIONS,
      table: new MemberTable(),
      planes: new Planes(() => {}),
    })
    const hearing = new Hearing(this.context, () => {})
    this.rules = new Rules(this.context, { broadcast: (message) => this.news.push(message) }, hearing, () => {})
    this.#exchange = new PushPullExchange(this.context, this.rules)
    this.rules.announceSelf(new Uint8Array(0))
    this.news.length = 0
  }

  get health(): number {
    return this.context.awareness.score
  }

  peer(host: string, port: number): PeerId {
    return this.book.internText(host, port) as PeerId
  }

  /** Lets time pass without firing anything. */
  advance(ms: number): void {
    this.env.advance(IDLE, ms)
  }

  /** Merges somebody's member table. */
  merge(members: readonly MemberRecord[]): void {
    const reply = { tag: SWIM_TAGS.pushPullReply, join: false, members, state: undefined } as const
    this.#exchange.onReply(this.peer('127.0.0.9', 9), reply)
  }
}

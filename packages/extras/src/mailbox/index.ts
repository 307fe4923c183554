import {
  badOption,
  checkNames,
  checkNoOptions,
  checkOptionTypes,
  checkString,
  type OptionTypes,
  resolveNumericOptions,
  utf8Length,
} from 'hearsay-common'
import { type Plugin, STORE_DEFAULTS } from 'hearsay/plugin-api'
import { store } from 'hearsay/plugins'
import type { MailboxOptions } from './api.ts'
import { Mailbox, type MailboxSettings } from './mailbox.ts'
import { RECORD_CODEC, RECORD_OVERHEAD_BYTES } from './records.ts'

export type * from './api.ts'
export type { Mailbox } from './mailbox.ts'

/** The method that {@link mailbox} adds to a node. */
export interface MailboxApi {
  /**
   * Opens a mailbox, which holds the messages of any number of recipients. Its data is in the replicated store
   * `mailbox:NAME`.
   *
   * @param name - 1 to 100 bytes of UTF-8.
   * @throws {HearsayError} As `node.store()`.
   * @throws {OptionError} If a numeric option is out of range.
   */
  mailbox(name: string, options?: MailboxOptions): Promise<Mailbox>
}

const DAY_MS = 86_400_000
const MAX_MESSAGE_BYTES = 1_048_576
const DEFAULTS: MailboxSettings = {
  replicas: 2,
  ttlMs: 7 * DAY_MS,
  dedupeMs: DAY_MS,
  maxMessageBytes: 65_536,
  maxMessages: 10_000,
}
const LIMITS = {
  replicas: { min: 1, max: 64, integer: true },
  ttlMs: { min: 1, max: 3650 * DAY_MS, integer: true },
  dedupeMs: { min: 1, max: 3650 * DAY_MS, integer: true },
  maxMessageBytes: { min: 0, max: MAX_MESSAGE_BYTES, integer: true },
  maxMessages: { min: 1, max: 1_000_000, integer: true },
}
const OPTION_TYPES: OptionTypes<MailboxOptions> = {
  durable: ['string', 'object'],
  replicas: ['number'],
  ttlMs: ['number'],
  dedupeMs: ['number'],
  maxMessageBytes: ['number'],
  maxMessages: ['number'],
  store: ['object'],
}
const STORE_SETTINGS = Object.keys(STORE_DEFAULTS).filter((setting) => setting !== 'maxValueBytes')

/**
 * Store-and-forward messaging for recipients that are often offline. Messages are replicated, deduplicated by id, and kept
 * until they are acknowledged or reported as expired. It adds `node.mailbox()`.
 *
 * @example
 * const node = await createNode({ plugins: [mailbox()] })
 * const mail = await node.mailbox('chat', { durable: '/var/lib/chat/mail', replicas: 1 })
 * await mail.send('bob', 'hello', { id: 'alice/1' })
 */
export function mailbox(...none: []): Plugin<MailboxApi> {
  checkNoOptions('mailbox', none, 'node.mailbox(name, options)')
  return {
    name: 'mailbox',
    setup(context) {
      const stores = context.use(store())
      const mailboxes = new Set<Mailbox>()
      context.diagnose(() => [...mailboxes].flatMap((open) => Mailbox.findingsOf(open)))
      return {
        async mailbox(name, options = {}) {
          const length = utf8Length(checkString('a mailbox name', name))
          if (length < 1 || length > 100) throw badOption(`mailbox name is ${length} bytes, but must be 1 to 100`)
          checkOptionTypes(options, OPTION_TYPES)
          const { durable, store: storeSettings = {}, ...numbers } = options
          checkNames('store', storeSettings, STORE_SETTINGS)
          const settings = resolveNumericOptions('mailbox', DEFAULTS, LIMITS, numbers)
          const records = await stores.store(`mailbox:${name}`, {
            ...storeSettings,
            durable,
            codec: RECORD_CODEC,
            conflicts: { '': 'all' },
            maxValueBytes: MAX_MESSAGE_BYTES + RECORD_OVERHEAD_BYTES,
          })
          const opened = await Mailbox.open(context, name, records, settings, (closed) => mailboxes.delete(closed))
          if (!opened.isClosed) mailboxes.add(opened)
          return opened
        },
      }
    },
  }
}

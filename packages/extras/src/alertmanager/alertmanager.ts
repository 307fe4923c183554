import { isUint8Array } from 'hearsay-common'
import { HearsayError } from 'hearsay/core'
import { BestEffortDrain, type PluginContext } from 'hearsay/plugin-api'
import type { AlertNotification, Silence, StateData } from './alertmanager-api.ts'
import { AlertmanagerState, type StateEvent } from './protocol/alertmanager-state.ts'
import { readNotification } from './protocol/codec/notification.ts'
import { ALERTMANAGER_PARTS, encodePartData, PART_KEYS } from './protocol/codec/part-format.ts'
import { readSilence, type SilenceRecord } from './protocol/codec/silence.ts'
import { toMs } from './protocol/state-entry.ts'
import { persistState } from './state-file.ts'

/** The size limit for one `share()` call. It is well below the 20 MiB limit of a full state exchange. */
const MAX_SHARED_BYTES = 4 * 1024 * 1024
/** How long a leaving node waits for its last updates to spread, in gossip rounds. */
const LINGER_ROUNDS = 5

/**
 * The silences and notification log of the Alertmanager cluster that this node belongs to. Available as
 * `node.alertmanager`.
 *
 * @example
 * console.log(node.alertmanager.silences())
 */
export class Alertmanager {
  readonly #context: PluginContext
  readonly #state: AlertmanagerState
  readonly #drain: BestEffortDrain

  /** @internal Use the `alertmanager()` plugin. */
  constructor(context: PluginContext, path: string | undefined) {
    const { host, membership } = context
    const mounted = context.mountLocal<AlertmanagerState, StateEvent>(
      (env) => new AlertmanagerState(env, membership.swim.layer, ALERTMANAGER_PARTS, () => host.wallClock()),
      { listensTo: [membership.swim] },
    )
    mounted.on('state-refused', ({ from, reason }) => {
      context.countDrop('ERR_VALUE_REJECTED')
      context.warn({
        code: 'ERR_VALUE_REJECTED',
        message: `ignored remote state: ${reason}`,
        peer: membership.addressOf(from),
      })
    })
    if (path !== undefined) mounted.on('state-changed', persistState(context, mounted.layer, path))
    this.#context = context
    this.#state = mounted.layer
    this.#drain = new BestEffortDrain(context, 'alertmanager', LINGER_ROUNDS * context.settings.swim.gossipIntervalMs)
  }

  /**
   * Returns the cluster's silences, most recently updated first.
   *
   * @example
   * const active = node.alertmanager.silences().filter(({ status }) => status === 'active')
   */
  silences(): readonly Silence[] {
    const now = this.#context.host.wallClock()
    const silences = this.#state.entries(PART_KEYS.silences).map(({ wire }) => toSilence(readSilence(wire), now))
    return silences.toSorted((a, b) => b.updatedAt - a.updatedAt)
  }

  /**
   * Returns the notification log: the latest notification for each alert group and receiver, newest first.
   *
   * @example
   * const latest = node.alertmanager.notifications()[0]
   */
  notifications(): readonly AlertNotification[] {
    const notifications = this.#state.entries(PART_KEYS.notifications).map(({ wire }): AlertNotification => {
      const { groupKey: group, receiver, notifiedAt, firing, resolved } = readNotification(wire)
      return { receiver, group, notifiedAt: toMs(notifiedAt), firing, resolved }
    })
    return notifications.toSorted((a, b) => b.notifiedAt - a.notifiedAt)
  }

  /**
   * Returns the full cluster state in its wire format. The result can serve as a backup. To restore it, call {@link
   * share}.
   *
   * @example
   * for (const { key, data } of node.alertmanager.state()) await writeFile(`backup.${key}`, data)
   */
  state(): readonly StateData[] {
    return this.#state
      .parts()
      .map((part) => ('data' in part ? part : { key: part.key, data: encodePartData(part.entries) }))
  }

  /**
   * Merges `state` into the cluster's state. For each entry, the newer version wins. As in Alertmanager, a `state` of
   * up to 700 bytes is gossiped. A larger one is sent to every member over a stream.
   *
   * @returns Whether the local state changed.
   * @throws {HearsayError} `ERR_BAD_OPTION` if the data cannot be parsed; `ERR_TOO_LARGE` if it exceeds 4 MiB;
   *   `ERR_CLOSED` if the node is leaving or closed.
   * @example
   * node.alertmanager.share({ key: 'sil', data: await readFile('backup.sil') })
   */
  share(state: StateData): boolean {
    const { key, data } = { ...state }
    if (typeof key !== 'string' || !isUint8Array(data))
      throw new HearsayError('ERR_BAD_OPTION', 'the state must be { key: string, data: Uint8Array }')
    if (data.length > MAX_SHARED_BYTES) {
      throw new HearsayError('ERR_TOO_LARGE', `the state is ${data.length} bytes, the limit is ${MAX_SHARED_BYTES}`)
    }
    const [part] = ALERTMANAGER_PARTS.readPart(ALERTMANAGER_PARTS.writePart({ key, data }), (reason) => {
      throw new HearsayError('ERR_BAD_OPTION', `invalid state for key "${key}": ${reason}`)
    })
    this.#drain.beforeSend()
    return part !== undefined && this.#context.run(() => this.#state.share(part))
  }
}

function toSilence({ id, matchers, createdBy, comment, ...times }: SilenceRecord, now: number): Silence {
  const startsAt = toMs(times.startsAt)
  const endsAt = toMs(times.endsAt)
  const updatedAt = toMs(times.updatedAt)
  const status = endsAt <= now ? 'expired' : startsAt > now ? 'pending' : 'active'
  return { id, status, matchers, startsAt, endsAt, updatedAt, createdBy, comment }
}

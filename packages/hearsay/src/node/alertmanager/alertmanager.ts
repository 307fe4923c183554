import {
  ALERTMANAGER_PARTS,
  dataOf,
  PART_KEYS,
  readNotification,
  readSilence,
  type SilenceRecord,
} from '../../codec/index.ts'
import type { Membership } from '../../core/ports.ts'
import type { Stack } from '../../core/stack.ts'
import { SharedState } from '../../protocols/membership/alertmanager/shared-state.ts'
import { toMs } from '../../protocols/membership/alertmanager/state-entry.ts'
import { HearsayError } from '../errors.ts'
import type { Runtime } from '../runtime.ts'
import type { AlertNotification, Silence, StateData } from './alertmanager-api.ts'

/** An exchange of states takes 20 MiB in all. */
const MAX_SHARED_BYTES = 4 * 1024 * 1024

/** What a node knows as a member of an Alertmanager cluster. */
export class Alertmanager {
  readonly #runtime: Runtime
  readonly #state: SharedState

  /** @internal use the dialect `alertmanager` of `createNode` */
  constructor(stack: Stack, membership: Membership, runtime: Runtime) {
    this.#runtime = runtime
    this.#state = stack.add(
      {},
      (env) => new SharedState(env, membership, ALERTMANAGER_PARTS, () => runtime.wallClock()),
    )
  }

  /** The silences of the cluster, the last changed first. */
  silences(): readonly Silence[] {
    const now = this.#runtime.wallClock()
    const silences = this.#state.entries(PART_KEYS.silences).map(({ wire }) => toSilence(readSilence(wire), now))
    return silences.toSorted((a, b) => b.updatedAt - a.updatedAt)
  }

  /** The notification log: what was notified last of each group of alerts, the latest first. */
  notifications(): readonly AlertNotification[] {
    const notifications = this.#state.entries(PART_KEYS.notifications).map(({ wire }): AlertNotification => {
      const { groupKey: group, receiver, notifiedAt, firing, resolved } = readNotification(wire)
      return { receiver, group, notifiedAt: toMs(notifiedAt), firing, resolved }
    })
    return notifications.toSorted((a, b) => b.notifiedAt - a.notifiedAt)
  }

  /** All that the cluster has in common, as it travels: to be put aside, and given to {@link share} one day. */
  state(): readonly StateData[] {
    return this.#state.parts().map((part) => ('data' in part ? part : { key: part.key, data: dataOf(part.entries) }))
  }

  /**
   * Merges state into that of the cluster: what is newer than what is there counts. Up to 700 bytes are gossiped, more is
   * sent to every member over a stream, as Alertmanager has it.
   * @returns whether anything of it was news
   * @throws HearsayError ERR_BAD_OPTION for data that cannot be read, ERR_TOO_LARGE over 4 MiB
   */
  share({ key, data }: StateData): boolean {
    if (data.length > MAX_SHARED_BYTES) {
      throw new HearsayError('ERR_TOO_LARGE', `${data.length} bytes of state, the limit is ${MAX_SHARED_BYTES}`)
    }
    const [part] = ALERTMANAGER_PARTS.readPart(ALERTMANAGER_PARTS.writePart({ key, data }), (reason) => {
      throw new HearsayError('ERR_BAD_OPTION', `this is no state of the key "${key}": ${reason}`)
    })
    return part !== undefined && this.#runtime.run(() => this.#state.share(part))
  }
}

function toSilence({ id, matchers, createdBy, comment, ...moments }: SilenceRecord, now: number): Silence {
  const [startsAt, endsAt, updatedAt] = [toMs(moments.startsAt), toMs(moments.endsAt), toMs(moments.updatedAt)]
  const status = endsAt <= now ? 'expired' : startsAt > now ? 'pending' : 'active'
  return { id, status, matchers, startsAt, endsAt, updatedAt, createdBy, comment }
}

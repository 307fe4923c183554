import { HearsayError } from 'hearsay-common'
import type { Member } from '../../node/api.ts'
import { DATACENTER_NAME } from '../catalog/index.ts'
import type { WanNode } from './api.ts'
import { MAX_DATACENTERS } from './wire.ts'

const ROLE = 'gateway'

/** Lists the datacenters in the WAN pool and their gateways, based on the members' tags. */
export class WanDirectory {
  /** Whether the WAN node is ready. Until then, it may not know all datacenters. */
  isJoined = false
  readonly #wan: WanNode
  readonly #local: string
  /** The gateways of each datacenter. A datacenter stays in this map until {@link forgetIfGone} removes it. */
  readonly #gateways = new Map<string, Member[]>()
  #members: readonly Member[] = []

  constructor(wan: WanNode, local: string) {
    this.#wan = wan
    this.#local = local
    wan.ready({ timeoutMs: Infinity }).then(
      () => (this.isJoined = true),
      () => {},
    )
  }

  /** Marks the WAN node as a gateway of the local datacenter. */
  announce(): void {
    const { tags, isClosed } = this.#wan
    if (!isClosed && (tags['role'] !== ROLE || tags['dc'] !== this.#local))
      this.#wan.setTags({ ...tags, role: ROLE, dc: this.#local })
  }

  remote(): string[] {
    return [...this.#read().keys()].filter((name) => name !== this.#local)
  }

  live(datacenter: string): string[] {
    const members = this.#read().get(datacenter) ?? []
    return members.filter(({ status }) => status === 'alive' || status === 'suspect').map(({ name }) => name)
  }

  /**
   * Returns a datacenter's live gateways. Unlike {@link live}, it fails if the WAN node is closed.
   * @throws {HearsayError} `ERR_UNAVAILABLE` if the WAN node is closed.
   */
  gatewaysOf(datacenter: string): string[] {
    if (this.#wan.isClosed) throw new HearsayError('ERR_UNAVAILABLE', `the WAN node ${this.#wan.name} is closed`)
    return this.live(datacenter)
  }

  /** Returns the datacenter that a member claims to belong to, or `''`. */
  datacenterOf(member: string): string {
    return this.#wan.members().find(({ name }) => name === member)?.tags['dc'] ?? ''
  }

  /**
   * Forgets a datacenter if all of its gateways have left or been reaped. Returns whether the datacenter was forgotten.
   */
  forgetIfGone(datacenter: string): boolean {
    return this.#read().get(datacenter)?.length === 0 && this.#gateways.delete(datacenter)
  }

  /** @throws {HearsayError} `ERR_NOT_CAUGHT_UP` until the WAN node is ready. */
  assertJoined(): void {
    if (!this.isJoined)
      throw new HearsayError('ERR_NOT_CAUGHT_UP', `gateway ${this.#wan.name} has not joined the WAN pool yet`)
  }

  /** @throws {HearsayError} `ERR_NO_SUCH_DATACENTER` or `ERR_NOT_CAUGHT_UP` */
  assertKnown(datacenter: string): void {
    if (this.#read().has(datacenter)) return
    this.assertJoined()
    const known = [this.#local, ...this.remote()].join(', ')
    throw new HearsayError(
      'ERR_NO_SUCH_DATACENTER',
      `no datacenter is named "${datacenter.slice(0, 63)}": use one of ${known}`,
    )
  }

  #read(): ReadonlyMap<string, readonly Member[]> {
    const members = this.#wan.members()
    if (members.length === this.#members.length && members.every((member, i) => member === this.#members[i]))
      return this.#gateways
    this.#members = members
    for (const name of this.#gateways.keys()) this.#gateways.set(name, [])
    for (const member of members) {
      const { role, dc = '' } = member.tags
      if (role !== ROLE || member.status === 'left' || !DATACENTER_NAME.test(dc)) continue
      if (!this.#gateways.has(dc) && this.#gateways.size < MAX_DATACENTERS) this.#gateways.set(dc, [])
      this.#gateways.get(dc)?.push(member)
    }
    return this.#gateways
  }
}

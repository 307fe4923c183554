import { BoundedMap, HearsayError, parseAddress, parseIp } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { Member } from '../../node/api.ts'
import { awaitedMembers } from '../../plugin-api/awaited-members.ts'
import type { Context } from '../../plugin-api/context.ts'
import { trackMissingMembers } from '../../replication/rendezvous/missing-members.ts'
import type { MissingMembers } from '../../replication/rendezvous/protocol/witness.ts'
import type { Finding } from '../../transport/ports.ts'
import type { Catalog } from '../catalog/index.ts'
import { GATEWAY_SERVICE, MAX_DATACENTERS, MAX_WITNESSES } from './wire.ts'

/**
 * How long a gateway waits for a new member's services to appear in its catalog. The gateway also waits this long at
 * startup.
 */
const SETTLE_MS = 3000
/** The maximum number of members that a gateway pings at once when it tests its own connectivity. */
const MAX_PINGS = 64
/** Matches a witness: `INSTANCE ADDRESS NAME`. A witness is a member that the caller has seen in this datacenter. */
const WITNESS = /^([0-9a-f]{12}) (\S{1,64}:\d{1,5}) (.{1,128})$/s

/**
 * Decides whether a gateway's catalog is complete enough to serve to other datacenters. A restarted gateway may not
 * have rejoined its cluster yet, so its catalog may be empty. To detect this, each caller sends "witnesses": the names
 * of a few members that the caller last saw in the gateway's datacenter. The gateway starts serving once it has a
 * witness in its member list, or once it knows that the witnesses are gone.
 */
export class ServingGuard {
  readonly #context: Context
  readonly #catalog: Catalog
  readonly #startedAt: number
  readonly #maxWaitMs: number
  readonly #missing: MissingMembers
  /** For each live member, the time by which its services should be in the catalog. Keyed by instance id. */
  #settledAt = new Map<string, number>()
  #live: readonly Member[] = []
  /** The witnesses whose addresses have refused a connection. */
  readonly #exited = new BoundedMap<string, true>(MAX_DATACENTERS)
  /** The witnesses that this gateway has tried to contact since the last `update()`. */
  readonly #tried = new Set<string>()
  /** The number of consecutive unanswered pings, by member name. */
  #unanswered = new Map<string, number>()
  #isCutOff = false
  /** The names of the members that this gateway must hear from before it serves its catalog. */
  #awaited: readonly string[] = []

  /**
   * @param maxWaitMs - How long to wait for a silent member before treating it as failed. By then, other datacenters
   *   have expired their copies of this catalog anyway.
   */
  constructor(context: Context, catalog: Catalog, maxWaitMs: number) {
    this.#context = context
    this.#catalog = catalog
    this.#startedAt = context.host.elapsed()
    this.#maxWaitMs = maxWaitMs
    this.#missing = trackMissingMembers(context)
    // `catalog.isReady` waits for the members that the node has when it joins.
    context.hook('start', () => void context.joined.then(() => this.#readMembers(() => 0)))
    context.diagnose(() => this.#findings())
    context.use(awaitedMembers()).add(() => this.#awaited)
  }

  /**
   * A few live members of this datacenter, with this node first. Remote gateways send this list back in their later
   * requests. See {@link ServingGuard}.
   */
  get witnesses(): string[] {
    const members = this.#live.toSorted((a, b) => Number(b.self) - Number(a.self)).slice(0, MAX_WITNESSES)
    return members.map(({ instance, address, name }) => `${instance} ${address} ${name}`)
  }

  /** @param siblings - The live gateways of this datacenter in the WAN pool. */
  update(siblings: readonly string[]): void {
    const { host } = this.#context
    this.#readMembers((instance) => this.#settledAt.get(instance) ?? host.elapsed() + SETTLE_MS)
    this.#tried.clear()
    const isSplit = this.#catalog.view
      .instances(GATEWAY_SERVICE)
      .some(({ status, meta }) => status === 'critical' && siblings.includes(meta['wan'] ?? ''))
    const missing = this.#missing.list().filter(({ since }) => isSplit || host.now() - since < this.#maxWaitMs)
    const members = this.#context.node.members()
    const alive = members.filter(({ status }) => status === 'alive')
    const silent = alive.filter(({ name }) => (this.#unanswered.get(name) ?? 0) >= 2).length
    this.#isCutOff = missing.length + silent > alive.length - silent
    if (this.#isCutOff) for (const { name } of missing) this.#missing.check(name)
    const isInDoubt = silent > 0 || members.some(({ status }) => status === 'suspect')
    this.#ping(isInDoubt ? alive.filter(({ self }) => !self).slice(0, MAX_PINGS) : [])
  }

  /**
   * Pings members to find out quickly whether this gateway is cut off. Without this check, an isolated gateway would
   * report healthy members as failed.
   */
  #ping(members: readonly Member[]): void {
    const { membership } = this.#context
    this.#unanswered = new Map(members.map(({ name }) => [name, (this.#unanswered.get(name) ?? 0) + 1]))
    for (const { name } of members) {
      const peer = membership.peerOf(name) as PeerId
      this.#context.run(() => membership.swim.layer.ping(peer, () => this.#unanswered.delete(name)))
    }
  }

  /**
   * @throws {HearsayError} `ERR_UNAVAILABLE` if most of the LAN pool is missing; `ERR_NOT_CAUGHT_UP` if the gateway
   *   does not have the catalog yet.
   */
  check(witnesses: readonly string[] = []): void {
    const { node } = this.#context
    if (this.#isCutOff) throw new HearsayError('ERR_UNAVAILABLE', `gateway ${node.name} is cut off from its LAN pool`)
    if (!this.#catalog.isReady || !this.#isInPoolOf(witnesses))
      throw new HearsayError('ERR_NOT_CAUGHT_UP', `gateway ${node.name} does not have its datacenter's catalog yet`)
  }

  #findings(): Finding[] {
    const { host, membership, node } = this.#context
    const names = this.#awaited.filter(
      (name) => (node.member(name)?.status ?? 'failed') === 'failed' && !membership.serf.layer.hasLeft(name),
    )
    if (names.length === 0 || host.elapsed() - this.#startedAt >= this.#maxWaitMs) return []
    const message = `this gateway has restarted, and waits for ${names.join(', ')} before it serves other datacenters`
    const advice = 'Start those members, or run "hearsay remove NAME --force" for each that will not return'
    return [{ code: 'ERR_NOT_CAUGHT_UP', message, advice }]
  }

  #isInPoolOf(witnesses: readonly string[]): boolean {
    this.#awaited = []
    const now = this.#context.host.elapsed()
    const isSettled = (instance = ''): boolean => now >= (this.#settledAt.get(instance) ?? Infinity)
    const uptimeMs = now - this.#startedAt
    if (witnesses.length === 0 || uptimeMs >= this.#maxWaitMs) return true
    if (witnesses.some((witness) => isSettled(witness.slice(0, 12)))) return true
    const gateways = this.#catalog.view.instances(GATEWAY_SERVICE).map(({ node }) => node.name)
    const silent: string[] = []
    let returned = 0
    for (const witness of witnesses) {
      const [, , address = '', name = ''] = WITNESS.exec(witness) ?? []
      const successor = this.#live.find((member) => member.name === name || member.address === address)
      if (successor !== undefined && !isSettled(successor.instance)) return false
      if (successor !== undefined) returned += Number(!gateways.includes(successor.name))
      else if (!this.#hasExited(witness, address, name)) silent.push(name)
    }
    // A single witness was the only member. Other members that have returned show that the whole pool has restarted.
    if (uptimeMs < SETTLE_MS) return false
    if (witnesses.length > 1 && returned <= silent.length) this.#awaited = silent
    return this.#awaited.length === 0
  }

  #hasExited(witness: string, address: string, node: string): boolean {
    if (this.#exited.has(witness) || this.#context.membership.serf.layer.hasLeft(node)) return true
    if (address === '' || this.#tried.has(witness) || this.#tried.size >= 2 * MAX_WITNESSES) return false
    this.#tried.add(witness)
    const { host, port } = parseAddress(address)
    const { membership } = this.#context
    const check = ([peer]: readonly PeerId[]): void => {
      if (peer !== undefined) membership.liveness.probe({ name: node, peer }, () => this.#exited.set(witness, true))
    }
    if (parseIp(host) !== undefined) membership.resolve(host, port).then(check, () => {}) // it stays silent
    return false
  }

  #readMembers(settledAt: (instance: string) => number): void {
    const isLive = ({ status, instance }: Member): boolean =>
      instance !== undefined && (status === 'alive' || status === 'suspect')
    this.#live = this.#context.node.members().filter(isLive)
    this.#settledAt = new Map(this.#live.map(({ instance = '' }) => [instance, settledAt(instance)]))
  }
}

import { errorMessage, formatHostPort, type HostPort, isVisitor, type NodeWarning, parseAddress } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import { isSameMachine, machineAt } from '../../core/machine.ts'
import { OUTAGE_MS } from '../../core/outage.ts'
import type { MembershipEvent, MemberView } from '../../core/ports.ts'
import type { NodeHost } from '../../host/host.ts'
import type { SeedSource } from '../../host/seed-source.ts'
import type { SerfEvent } from '../../membership/serf/events.ts'
import type { Serf } from '../../membership/serf/serf.ts'
import type { MemberRecord } from '../../membership/swim/messages.ts'
import type { Swim } from '../../membership/swim/swim.ts'
import type { Finding } from '../../transport/ports.ts'
import type { Joiner } from '../joiner.ts'
import { describeNameConflict } from '../members.ts'
import { instanceIn } from '../metadata.ts'
import type { Mounted } from '../plugin.ts'
import { DEFAULT_PORT, type NodeSettings } from '../settings.ts'
import type { ClusterId } from './cluster-id.ts'
import { HungSeeds, OpenPorts } from './hung-seeds.ts'
import { graceOf, type Outcome, type StartupEnv } from './protocol/env.ts'
import { MAX_ADDRESSES } from './protocol/seed-watcher.ts'
import { mayHideCluster, Startup } from './protocol/startup.ts'
import type { Seeding, SeedLookup } from './seeding.ts'
import type { StartGate } from './start-gate.ts'

/** A lookup that takes longer than this causes a warning, but is not canceled. */
const SLOW_LOOKUP_MS = 5000
const MAX_LISTED_SEEDS = 5
const ADVICE = {
  seeds:
    'check that a seed is running and reachable, with the same key and label, and set portCount if it runs workers; if no cluster is running, start one on one node with `hearsay bootstrap` or node.bootstrap()',
  split:
    'if they are running, there are two clusters until you repair the network or the firewall; if they are gone for good, remove them from join',
  starting: 'this node will be ready as soon as the waiting seed is, so act only if that seed does not start',
  dns: 'a DNS name must also list the instances that are not ready yet',
}

/** The interface that {@link Seeds} needs from its node. */
export interface SeedsContext {
  readonly host: NodeHost
  readonly settings: NodeSettings
  readonly instance: number
  readonly swim: Mounted<Swim, MembershipEvent>
  readonly serf: Mounted<Serf, SerfEvent>
  readonly joiner: Joiner
  readonly clusterId: ClusterId
  /** Runs an action on the layers, unless the node has closed. */
  readonly run: (action: () => void) => void
  /**
   * Asks the node at `peer` to join this node (see `Swim.invite`). Sends one invitation for each encryption key,
   * because the recipient may have missed a key rotation.
   */
  readonly invite: (peer: PeerId, name?: string) => void
  readonly hasOldKeys: () => boolean
  readonly isLeaving: () => boolean
  readonly warn: (warning: NodeWarning) => void
}

/** Does the I/O of a node's {@link Startup}, and describes its state. */
export class Seeds implements Seeding {
  readonly sources: SeedSource[]
  /** See `PluginContext.joined`. */
  readonly ready: Promise<void>
  /** See `BaseNode.seedsTried`. */
  readonly tried: Promise<void>
  /** The addresses of the snapshot's members, by name. */
  former: ReadonlyMap<string, string> = new Map()
  /** Whether the node has the `partition` option. */
  hasQuorum = false
  /** See `restartWithMajority()` in `plugin.ts`. */
  restartsWithMajority = false
  gate: StartGate | undefined
  /** See `seedWaitMs()` in `plugin.ts`. */
  waitedMs = 0
  readonly listListeners: ((members: readonly MemberRecord[]) => void)[] = []
  readonly #context: SeedsContext
  readonly #host: NodeHost
  readonly #resolve = { ready(): void {}, tried(): void {} }
  /** The lookups in progress. Overlapping rounds share them. */
  readonly #lookups = new Map<string, Promise<unknown>>()
  /** One for each entry of the option `join`. */
  readonly #ports: OpenPorts
  readonly #hung: readonly HungSeeds[]
  readonly #listeners = {
    lookup: [] as ((lookup: SeedLookup) => void)[],
    outcome: [] as (() => void)[],
    bootstrap: [] as (() => boolean)[],
  }
  #startup: Startup | undefined
  #hasJoined = false
  #hasFounded = false
  #isUdpBlocked: boolean
  #nextJoinAt = 0
  #isStopped = false

  /** @throws {HearsayError} If a seed is malformed. */
  constructor(context: SeedsContext) {
    const { host, settings } = context
    this.#context = context
    this.#host = host
    this.#isUdpBlocked = !host.network.hasDatagrams
    this.sources = settings.join.map((seed) => host.seedSource(seed, DEFAULT_PORT) ?? fixedSeed(seed))
    this.#ports = new OpenPorts(host)
    this.#hung = settings.join.map(() => new HungSeeds(host, (address) => this.hangs(address)))
    this.ready = new Promise((resolve) => (this.#resolve.ready = resolve))
    this.tried = new Promise((resolve) => (this.#resolve.tried = resolve))
    this.#listen()
  }

  get addresses(): string[] {
    return this.#startup?.seeds.outcomes.map(({ address }) => address) ?? []
  }

  get nameConflict(): Finding | undefined {
    const rival = this.#startup?.rival
    return rival === undefined ? undefined : describeNameConflict(this.#context.settings.name, rival)
  }

  start(): void {
    if (this.gate === undefined) this.#start(false)
    else void this.gate.pass().then(({ isAddressNew }) => this.#isStopped || this.#start(isAddressNew))
  }

  #start(isAddressNew: boolean): void {
    const { settings } = this.#context
    const { former, hasQuorum, restartsWithMajority } = this
    const self = this.#describe(this.#host.network.self)
    const hasSeeds = settings.join.length > 0
    const seeds = this.sources.map((source, index) => {
      const isAnnounced = source.announce !== undefined
      return { text: source.text, isAnnounced, listsSelf: isAnnounced && (index < settings.join.length || !hasSeeds) }
    })
    const graceMs =
      !hasSeeds && former.size === 0 && (isAddressNew || this.#host.isAddressNew) ? 0 : graceOf(settings.swim)
    for (const source of this.sources) source.announce?.(parseAddress(self))
    this.#startup = new Startup(this.#env(), {
      self,
      seeds,
      former,
      hasQuorum,
      restartsWithMajority,
      graceMs,
      swim: settings.swim,
    })
    this.#startup.start()
  }

  /** Ends all attempts. */
  stop(): void {
    this.#isStopped = true
    this.#startup?.stop()
    for (const source of this.sources) source.close?.()
  }

  /** Resolves `tried` and `ready`, so that no caller keeps waiting for a closed node. */
  close(): void {
    this.#resolve.tried()
    this.#resolve.ready()
  }

  bootstrap(): boolean {
    return [this.stopWaiting(), ...this.#listeners.bootstrap.map((listener) => listener())].includes(true)
  }

  stopWaiting(): boolean {
    if (this.#startup?.bootstrap() !== true) return false
    this.waitedMs = Math.max(this.waitedMs, OUTAGE_MS - graceOf(this.#context.settings.swim))
    return true
  }

  unanswered(mayHaveDisks: boolean): string[] {
    const { swim } = this.#context
    const outcomes = this.#startup?.seeds.outcomes ?? []
    const addressesOf = (some: readonly Outcome[]): string[] => [...new Set(some.map(({ address }) => address))]
    if (!mayHaveDisks) return addressesOf(outcomes.filter(mayHideCluster))
    const hostOf = (address: string): string | undefined => {
      const peer = this.#peerAt(address)
      return peer === undefined ? undefined : this.#host.network.book.hostOf(peer)
    }
    const running = [
      ...[...swim.layer.members()].filter(isLive).map(({ peer }) => this.#host.network.book.hostOf(peer)),
      ...outcomes.flatMap(({ address, status }) =>
        status === 'member' || status === 'self' ? (hostOf(address) ?? []) : [],
      ),
    ]
    // The workers of a machine take turns at its ports, so one that runs speaks for the machine.
    const isDown = (address: string): boolean => {
      const host = hostOf(address)
      return host !== undefined && !running.some((other) => isSameMachine({ host: other }, { host }))
    }
    const isUnanswered = (outcome: Outcome): boolean =>
      mayHideCluster(outcome) || (outcome.status === 'absent' && isDown(outcome.address))
    return addressesOf(outcomes.filter(isUnanswered))
  }

  silent(): string[] | undefined {
    const hiding = this.#startup?.seeds.outcomes.filter(mayHideCluster)
    const isSilent = ({ address, status }: Outcome): boolean =>
      status !== 'locked' && this.#peerAt(address) !== undefined
    return hiding?.every(isSilent) === true ? hiding.map(({ address }) => address) : undefined
  }

  async hangs(address: string): Promise<boolean> {
    const peer = this.#peerAt(address)
    const status = this.#startup?.seeds.outcomes.find((outcome) => outcome.address === address)?.status ?? 'pending'
    const isUnanswered = (status === 'silent' || status === 'pending') && !this.#context.swim.layer.isAliveAt(peer)
    return peer !== undefined && isUnanswered && !this.#isStopped && (await this.#ports.isListening(peer))
  }

  lookUp(): void {
    if (this.#startup === undefined || this.#isStopped) return
    for (const seed of this.#context.settings.join.keys()) void this.#lookUpSeed(seed, 'watch')
  }

  onLookup(listener: (lookup: SeedLookup) => void): void {
    this.#listeners.lookup.push(listener)
  }

  onOutcome(listener: () => void): void {
    this.#listeners.outcome.push(listener)
  }

  onBootstrap(listener: () => boolean): void {
    this.#listeners.bootstrap.push(listener)
  }

  onConnectionLost(peer: PeerId): void {
    if (this.sources.length > 0) this.#startup?.seeds.onConnectionLost(this.#describe(peer))
  }

  /**
   * Tries the missing seeds one last time before this node leaves, because a seed may have started a second cluster
   * that needs this node's state. If a seed answers, waits briefly so that the plugins on both sides find each other.
   */
  lookBeforeLeaving(): Promise<void> | undefined {
    const { swim, settings } = this.#context
    if (this.#startup?.state !== 'ready' || !this.#startup.seeds.hasMissingSeed) return undefined
    const { liveCount } = swim.layer
    const wait = (): Promise<void> =>
      new Promise((resolve) => this.#host.schedule(Math.min(500, settings.swim.probeIntervalMs), resolve))
    this.#startup.seeds.retry()
    return wait().then(() => (swim.layer.liveCount > liveCount ? wait() : undefined))
  }

  checkInvariants(): void {
    this.#startup?.checkInvariants()
  }

  /** If the node is locked out, or cannot become ready without outside help, returns the reason. */
  findings(): Finding[] {
    if (this.gate?.finding !== undefined) return [this.gate.finding]
    const { state, seeds, mayBeSplit, startsInMs = 0 } = this.#startup ?? {}
    if (this.nameConflict !== undefined) return [this.nameConflict]
    if (seeds === undefined || (state !== 'waiting' && startsInMs === 0 && !mayBeSplit)) return []
    const { outcomes } = seeds
    if (mayBeSplit) {
      const message = `this node has started a cluster without the seeds ${describe(outcomes.filter(mayHideCluster))}`
      return [{ code: 'ERR_NO_SEED', message, advice: ADVICE.split }]
    }
    const others = outcomes.filter(({ status }) => status !== 'self')
    if (others.every(({ status }) => status === 'pending') && this.#lookups.size === 0) return []
    const hasMember = others.some(({ status }) => status === 'member')
    const message = `${hasMember ? 'no seed has reached the cluster yet' : 'no seed could be joined'}: ${describe(others)}`
    const hasNoAddress = outcomes.every(
      ({ address, status }) => status === 'absent' && this.#peerAt(address) === undefined,
    )
    const advice =
      startsInMs > 0
        ? `if no seed answers, this node starts the cluster in ${Math.ceil(startsInMs / 1000)} s, but any maps and singletons still need a quorum; to start it now, use \`hearsay bootstrap\` or node.bootstrap()`
        : [...(hasNoAddress ? [ADVICE.dns] : hasMember ? [ADVICE.starting] : []), ADVICE.seeds].join('; ')
    return [{ code: 'ERR_NO_SEED', message, advice }]
  }

  #listen(): void {
    const { swim, serf, joiner, settings, clusterId, instance, isLeaving } = this.#context
    const isOther = ({ node }: Pick<MemberView, 'node'>): boolean => node !== settings.name
    const distance = (): number => this.#startup?.distance ?? 1
    swim.layer.exchangeStartup({
      instance,
      header: () => ({ waiting: distance(), clusterId: clusterId.value }),
      onNameTaken: (holder) => this.#startup?.onNameTaken(this.#describe(holder)),
      onMemberList: (from, { waiting = 0, clusterId: id = 0, requester, responder, members }) => {
        // A request comes from an ephemeral port, so `from` is not the sender's advertised address. Find the sender's
        // own entry in the member list that it sent.
        const sender = requester && members.find(({ meta }) => instanceIn(meta) === requester)
        clusterId.merge(id)
        for (const listener of this.listListeners) listener(members)
        if (waiting > 0) clusterId.onWaiting(requester ?? responder ?? 0)
        this.#startup?.onMemberList(this.#describe(sender ? sender.peer : from), waiting)
      },
    })
    swim.on('joined', ({ peer }) => {
      joiner.settle(peer, undefined)
      this.#hasJoined = true
      if (swim.layer.liveCount > 1) this.#startup?.onJoined()
    })
    swim.on('join-failed', (failure) => joiner.settle(failure.peer, failure))
    swim.on('member-joined', ({ member }) => {
      if (!isOther(member)) return
      const address = this.#describe(member.peer)
      if (!isVisitor(member.node)) clusterId.onMember()
      this.#startup?.onMember(member.node, address)
    })
    swim.on('member-suspected', () => this.#startup?.onMemberLost())
    swim.on('member-gone', ({ member }) => this.#startup?.onMemberLost(member.node))
    swim.on('name-conflict', ({ member }) => isOther(member) || this.#startup?.seeds.onNameClaimed())
    swim.on('transport', ({ transport, isUp }) => (this.#isUdpBlocked ||= transport === 'datagram' && !isUp))
    serf.on('leave', ({ member }) => {
      if (isOther(member) && instanceIn(member.meta) !== undefined && !isVisitor(member.node))
        this.#startup?.seeds.onMemberLeft(member.node, this.#describe(member.peer))
    })
    serf.on('reap', ({ member }) => this.#startup?.seeds.forget(member.node, this.#describe(member.peer)))
    swim.layer.onProbedAlone((prober) => this.#joinMember(prober))
    // An invitation is a member's request that this node join it. Accept if the member has this node as a seed. If the
    // member only knew this node before, accept only if this node has seeds and is about to start a cluster.
    swim.layer.onInvited((inviter, isAsSeed) => {
      const isWelcome = isAsSeed || (settings.join.length > 0 && this.#startup?.state === 'candidate')
      if (isWelcome && !isLeaving()) this.#joinMember(inviter)
    })
  }

  #env(): StartupEnv {
    const { swim, serf, clusterId, run, invite, warn } = this.#context
    const host = this.#host
    const at = (address: string): PeerId => this.#peerAt(address) as PeerId
    const startedAt = host.now()
    const machines = (): number =>
      new Set([...swim.layer.members()].filter(isLive).map(({ peer }) => machineAt(host.network.book.hostOf(peer))))
        .size
    return {
      now: () => host.now(),
      random: () => host.random(),
      schedule: (delayMs, action) => host.schedule(delayMs, action),
      liveCount: () => swim.layer.liveCount,
      machines,
      isAlive: (address) => swim.layer.isAliveAt(this.#peerAt(address)),
      lookUp: (seed, purpose) => void this.#lookUpSeed(seed, purpose),
      join: (address) => void this.#join(address, at(address)),
      rejoin: (address) => void this.#rejoin(address),
      probe: (address) => this.#probe(address, at(address)),
      invite: (address, name) => invite(at(address), name),
      sync: (address) =>
        run(() => {
          const peer = address === undefined ? swim.layer.randomLive() : at(address)
          if (peer !== undefined) swim.layer.syncWith(peer)
        }),
      onSeedsTried: () => this.#resolve.tried(),
      onReady: (hasFounded) => {
        // Join a member if this node has not sent a join of its own yet. The members may have recorded something about
        // an earlier process with this node's name, such as a removal, and only a join by this node overrides that
        // record.
        const member = this.#hasJoined ? undefined : swim.layer.randomLive()
        if (member !== undefined) this.#joinMember(member)
        this.waitedMs = host.now() - startedAt
        this.#hasFounded = hasFounded
        if (hasFounded) clusterId.found()
        for (const { code, message, advice } of this.findings())
          warn({ code, message: `${message}; ${advice}`, peer: 'seeds' })
        this.#resolve.ready()
      },
      onMissing: (members) => {
        for (const [name, address] of members) {
          const peer = this.#peerAt(address)
          if (peer !== undefined) run(() => serf.layer.addFailed(name, peer))
        }
      },
      onStalled: () => {
        const { state, hasMetSeed, seeds } = this.#startup as Startup
        const [finding] = state === 'conflict' ? [] : this.findings()
        const failures = describe(seeds.outcomes.filter(({ reason }) => reason !== undefined))
        const message = `no seed could be joined: ${failures}; this node starts the cluster, and keeps trying them`
        if (finding !== undefined) warn({ code: finding.code, message: `${finding.message}; ${finding.advice}` })
        else if (this.#hasFounded && !hasMetSeed && failures !== '' && machines() === 1)
          warn({ code: 'ERR_NO_SEED', message })
      },
    }
  }

  async #lookUpSeed(seed: number, purpose: 'join' | 'watch'): Promise<void> {
    const source = this.sources[seed] as SeedSource
    const { text } = source
    const startup = this.#startup as Startup
    const startedAt = this.#host.elapsed()
    const failures: Outcome[] = []
    const slow = (peer: string, advice: string): NodeWarning => {
      const message = `the seed ${peer} has not been resolved after ${SLOW_LOOKUP_MS} ms; ${advice}`
      return { code: 'ERR_DISCOVERY', message, peer }
    }
    const fail = (address: string, status: Outcome['status'], reason: string, message: string): [] => {
      if (purpose === 'join' && !this.#isStopped) this.#context.warn({ code: 'ERR_DISCOVERY', message, peer: address })
      failures.push({ address, status, reason })
      return []
    }
    const resolve = async ({ host, port }: HostPort): Promise<string[]> => {
      const name = formatHostPort(host, port)
      const peers = await this.#share(name, slow(name, 'check the DNS server'), () =>
        this.#host.network.resolve(host, port),
      ).catch((error) => {
        const message = `the seed ${name} cannot be resolved: ${errorMessage(error)}; check the name and the DNS server`
        return fail(name, error?.code === 'ENOTFOUND' ? 'absent' : 'silent', 'cannot be resolved', message)
      })
      const addresses = peers.slice(0, MAX_ADDRESSES).map((peer) => this.#describe(peer))
      startup.seeds.onAddresses(addresses, purpose)
      return addresses
    }
    // The other sources list this host's processes. They are slow only if the process is busy, or the disk is.
    const warning = seed < this.#context.settings.join.length ? slow(text, 'check that source') : undefined
    const hosts = await this.#share(`source ${text}`, warning, () => this.#host.track(source.find())).catch((error) =>
      fail(text, 'silent', 'discovery failed', errorMessage(error)),
    )
    const addresses = (await Promise.all(hosts.slice(0, MAX_ADDRESSES).map(resolve))).flat()
    if (addresses.length + failures.length === 0 && source.announce === undefined)
      failures.push({ address: text, status: 'absent', reason: 'found no address' })
    const hasFailed = failures.some(({ status }) => status === 'silent')
    const hung = (hasFailed ? undefined : await this.#hung[seed]?.retain(addresses)) ?? []
    if (hung.length > 0) startup.seeds.onAddresses(hung, purpose)
    startup.seeds.onLookup(seed, { addresses: [...addresses, ...hung], failures })
    for (const listener of this.#listeners.outcome) listener()
    // A source that announces its members lists only those that it can reach.
    if (failures.length > 0 || addresses.length >= MAX_ADDRESSES || source.announce !== undefined) return
    const found = new Set(addresses.map((address) => parseAddress(address).host))
    for (const listener of this.#listeners.lookup) listener({ seed, hosts: found, startedAt })
  }

  /** Runs a lookup, unless it is running already. Warns if it is slow, apart from the time that this process is paused. */
  #share<T>(key: string, ifSlow: NodeWarning | undefined, start: () => Promise<T>): Promise<T> {
    const running = this.#lookups.get(key) as Promise<T> | undefined
    if (running !== undefined) return running
    const deadline = this.#host.now() + SLOW_LOOKUP_MS
    const check = (): void => {
      const leftMs = deadline - this.#host.now()
      if (leftMs >= 1) cancelWarning = this.#host.schedule(leftMs, check)
      else if (ifSlow !== undefined && !this.#isStopped) this.#context.warn(ifSlow)
    }
    let cancelWarning = this.#host.schedule(SLOW_LOOKUP_MS, check)
    const lookup = start().finally(() => {
      cancelWarning()
      this.#lookups.delete(key)
    })
    this.#lookups.set(key, lookup)
    return lookup
  }

  /**
   * Joins an address, and reports the outcome. If this node has restarted from a snapshot, its first join also asks for
   * the user events that it has missed.
   */
  async #join(address: string, peer: PeerId): Promise<void> {
    const startedAt = this.#host.now()
    const replay = this.former.size > 0 && !this.#hasJoined
    const failure = await this.#context.joiner.joinPeer(peer, { replay })
    const status = failure === undefined ? 'member' : failure.refused ? 'absent' : (failure.cause ?? 'locked')
    const reason = status === 'self' ? undefined : failure?.reason
    this.#startup?.seeds.onOutcome({ address, status, ...(reason !== undefined && { reason }) }, startedAt)
    for (const listener of this.#listeners.outcome) listener()
  }

  /**
   * Joins a member from the snapshot. The address may belong to another cluster by now, so the join happens only if the
   * member list there has this node or a member of the snapshot. The address is resolved first, because a snapshot
   * written by Serf may have host names.
   */
  async #rejoin(address: string): Promise<void> {
    const { swim, settings, run } = this.#context
    const { host, port } = parseAddress(address)
    const isKnown = ({ node }: MemberView): boolean => node === settings.name || this.former.has(node)
    for (const peer of await this.#host.network.resolve(host, port).catch(() => []))
      run(() =>
        swim.layer.pull(peer, (theirs) => {
          if (theirs.some(isKnown)) this.#host.defer(() => this.#isStopped || this.#join(address, peer))
          return false
        }),
      )
  }

  #probe(address: string, peer: PeerId): void {
    const { swim, run, invite, hasOldKeys } = this.#context
    const { self } = this.#host.network
    const pull = (): void => {
      const startedAt = this.#host.now()
      const shouldMerge = (theirs: readonly MemberView[]): boolean => {
        this.#host.defer(() => this.#startup?.seeds.onAnswer(address, startedAt))
        this.#host.defer(() => run(() => this.#syncRestarted(theirs)))
        return !this.#isStopped && !theirs.some((member) => member.peer === self && isLive(member))
      }
      if (!this.#isStopped) run(() => swim.layer.pull(peer, shouldMerge))
    }
    if (hasOldKeys()) invite(peer) // this node's own requests use the primary key, which the seed may lack
    if (this.#isUdpBlocked && this.#startup?.state === 'ready') pull()
    else run(() => swim.layer.ping(peer, () => this.#host.defer(pull)))
  }

  /**
   * Exchanges member lists with the members that have restarted. Seeds that restart together join only each other and
   * reuse their old incarnation numbers, so this node would ignore their gossip as outdated. The exchange shows each
   * seed the record of its previous process, which the seed then refutes with a higher incarnation number.
   */
  #syncRestarted(theirs: readonly MemberView[]): void {
    const { layer } = this.#context.swim
    const restarted = theirs.filter(({ node, meta }) => instanceIn(layer.find(node)?.meta ?? meta) !== instanceIn(meta))
    for (const { node, peer } of restarted.slice(0, MAX_ADDRESSES)) if (node !== layer.node) layer.syncWith(peer)
  }

  /** Joins a member that has found this node. That lets a restarted node rejoin without seeds. */
  #joinMember(member: PeerId): void {
    const now = this.#host.now()
    this.#startup?.onFound()
    if (now < this.#nextJoinAt) return
    this.#nextJoinAt = now + this.#context.settings.swim.probeIntervalMs
    const replay = this.former.size > 0 && !this.#hasJoined
    this.#host.defer(() => void this.#context.joiner.joinPeer(member, { replay }))
  }

  #describe(peer: PeerId): string {
    return this.#host.network.book.describe(peer)
  }

  /** Returns the peer at an IP address and port, or undefined if the address has a host name. */
  #peerAt(address: string): PeerId | undefined {
    const [, host = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? []
    return this.#host.network.book.internText(host, Number(port))
  }
}

function describe(outcomes: readonly Outcome[]): string {
  const listed = outcomes.slice(0, MAX_LISTED_SEEDS)
  return listed.map(({ address, reason = 'is waiting for its own seeds' }) => `${address} (${reason})`).join(', ')
}

function isLive({ state }: MemberView): boolean {
  return state === 'alive' || state === 'suspect'
}

function fixedSeed(text: string): SeedSource {
  const address = parseAddress(text, DEFAULT_PORT)
  return { text: formatHostPort(address.host, address.port), find: () => Promise.resolve([address]) }
}

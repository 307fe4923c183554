import { ByteReader, decodeUtf8, encodeUtf8 } from 'hearsay-common'
import type { PeerId } from '../../../packages/hearsay/src/core/env.ts'
import { candidate, Placement } from '../../../packages/hearsay/src/core/placement.ts'
import type { RingPeer, ShardOwnership } from '../../../packages/hearsay/src/core/ports.ts'
import type { StorageWrite } from '../../../packages/hearsay/src/core/record-storage.ts'
import { RecordingEnv } from '../../../packages/hearsay/src/core/recording-env.ts'
import { ROW_KEYS, RowReader } from '../../../packages/hearsay/src/features/sharded-map/protocol/disk-rows.ts'
import { readCopy, type StoredCopy } from '../../../packages/hearsay/src/features/sharded-map/protocol/stored-copy.ts'
import type {
  ReplicationBatch,
  ReplicationEvent,
} from '../../../packages/hearsay/src/features/sharded-map/protocol/protocol.ts'
import { type LinkRecord, readRecords } from '../../../packages/hearsay/src/features/sharded-map/protocol/records.ts'
import type { Replication } from '../../../packages/hearsay/src/features/sharded-map/protocol/replication.ts'
import { ReplicationLayer } from '../../../packages/hearsay/src/features/sharded-map/protocol/replication-layer.ts'
import { join } from '../../../packages/hearsay/src/features/sharded-map/protocol/rope.ts'
import { Entry } from '../../../packages/hearsay/src/features/sharded-map/protocol/entry.ts'
import { labelOf } from '../../../packages/hearsay/src/features/sharded-map/protocol/label.ts'
import { ShardCopy } from '../../../packages/hearsay/src/features/sharded-map/protocol/shard-copy.ts'
import { shardOf } from '../../../packages/hearsay/src/features/sharded-map/protocol/shards.ts'
import { MemoryStorage } from '../../../packages/hearsay/src/features/store/protocol/replica/storage.ts'
import { describeExchange, ScriptedRegister, ScriptedVoters } from './scripted-voters.ts'

/** Machine ids start above the instances, which are the ids of members without a disk. */
const FIRST_MACHINE = 1000
const ANY_CLOCK = { now: 0, maxVersion: Number.MAX_SAFE_INTEGER, maxView: Number.MAX_SAFE_INTEGER }

/** A member's disk, which outlives the member. Its writes are confirmed in the member's next step. */
class ScriptedDisk extends MemoryStorage {
  readonly unconfirmed: { readonly batch: readonly StorageWrite[]; readonly onDurable: () => void }[] = []
  readonly #id: number
  /** The last reported view of the stored history. */
  view = 0

  constructor(id: number) {
    super()
    this.#id = id
  }

  override write(batch: readonly StorageWrite[], onDurable: () => void): void {
    super.write(batch, () => this.unconfirmed.push({ batch, onDurable }))
  }

  read(): StoredCopy {
    for (const reading = readCopy(this, this.#id); ; ) {
      const { done, value } = reading.next()
      if (done === true) return value
    }
  }
}

/** One member. It stands in for the ring too, so the script alone decides which members it knows. */
class Member implements ShardOwnership, RingPeer {
  readonly ring = 'map'
  readonly resets = 0
  readonly isConfirmed = true
  readonly awaited = []
  readonly name: string
  readonly peer: PeerId
  readonly instance: number
  readonly self: RingPeer['candidate']
  readonly candidate: RingPeer['candidate']
  readonly env: RecordingEnv
  readonly layer: ReplicationLayer
  readonly replication: Replication
  readonly disk: ScriptedDisk | undefined
  /** Undefined without a quorum. */
  readonly register: ScriptedRegister | undefined
  /** Whether this member holds a lease, or needs none. */
  isInTerm = true
  members: Member[] = []
  /** The witnesses that this member reaches. */
  witnesses: readonly string[] = []
  hasWaitingPeer = false
  placement: Placement
  onChange: (() => void) | undefined

  constructor(
    name: string,
    index: number,
    elapsed: () => number,
    disk: ScriptedDisk | undefined,
    register: ScriptedRegister | undefined,
  ) {
    this.name = name
    this.register = register
    this.disk = disk
    this.peer = index as PeerId
    this.instance = 2 ** index
    this.self = this.candidate = candidate(name)
    this.placement = new Placement([this.self])
    this.env = new RecordingEnv({ self: index, seed: 1 + index })
    this.layer = new ReplicationLayer(this.env)
    this.replication = this.layer.open(this, {
      instance: this.instance,
      host: name,
      backups: 1,
      maxBytes: Infinity,
      budgetBytes: () => Infinity,
      wallClock: () => 0,
      register,
      silentMs: () => Number.POSITIVE_INFINITY,
      hasSilentMembers: () => false,
      seedWaitMs: () => 0,
      liveCount: () => 0,
      graceMs: 0,
      elapsed,
      hasQuorum: () => this.isInTerm,
      readOlder: () => new ShardCopy(),
    })
    // Each member has its own host, so it finds no other copies to adopt.
    if (disk !== undefined)
      this.replication.attach(disk.read(), {
        hasDamagedCopy: false,
        group: () => '',
        search: (_, onDone) => onDone(false),
        release() {},
      })
  }

  know(group: readonly Member[]): void {
    this.members = group.filter((member) => member !== this)
    this.placement = new Placement(group.map(({ self }) => self))
    this.onChange?.()
  }

  isOwner(shard: number): boolean {
    return this.placement.owner(shard) === this.self
  }

  serves(shard: number): boolean {
    return this.isInTerm && this.isOwner(shard)
  }

  digest(own: number): number {
    return this.members.reduce((sum, { instance }) => sum + instance, own)
  }

  hasFailed = (): boolean => true
  hasAnswered = (): boolean => false
  checkConnection(): void {}
}

/** Runs the replication protocol by itself, one command at a time. See the README beside the protocol. */
export class ScriptedCluster {
  readonly #members = new Map<string, Member>()
  readonly #keys = new Map<number, string>()
  /** The last reported view of each member. */
  readonly #views = new Map<Member, string>()
  #inFlight: { readonly from: Member; readonly to: Member; readonly batch: ReplicationBatch }[] = []
  /** The disks by member name. Undefined until the command `disks`. */
  #disks: Map<string, ScriptedDisk> | undefined
  /** Undefined until the command `voters`, and in scripts without a quorum. */
  #voters: ScriptedVoters | undefined
  readonly #witnesses = new Set<string>()
  /** The names that have started, in order. A machine with a disk keeps its place. */
  readonly #machines: string[] = []
  #output: string[] = []
  #started = 0
  #now = 0

  /** Runs a command, and returns the lines that describe its effects. */
  run(line: string): string[] {
    const [command = '', ...args] = line.split(' ')
    const action = this.#commands[command]
    if (action === undefined) throw new Error(`unknown command "${command}"`)
    this.#now++
    this.#output = []
    action(...args)
    for (const member of this.#members.values()) this.#step(member)
    return this.#output
  }

  readonly #commands: Readonly<Record<string, (...args: string[]) => void>> = {
    members: (...names) => {
      const witnesses = names.filter((name) => this.#witnesses.has(name))
      const holders = names.filter((name) => !this.#witnesses.has(name))
      const group = holders.map((name) => this.#members.get(name) ?? this.#start(name))
      for (const member of group) {
        member.witnesses = witnesses
        this.#setLease(member, this.#voters?.isMajority(names) ?? true)
        member.know(group)
      }
    },
    voters: (...names) => (this.#voters = new ScriptedVoters(names)),
    witness: (name) => this.#witnesses.add(name),
    /** Tells a member that another is about to enter the map. Without a name, none is any longer. */
    entering: (name?: string) => {
      if (name !== undefined && !this.#members.has(name)) this.#start(name)
      for (const member of this.#members.values()) member.hasWaitingPeer = member.name === name
    },
    disks: () => (this.#disks ??= new Map()),
    crash: (name) => {
      const member = this.#member(name)
      this.#members.delete(name)
      this.#inFlight = this.#inFlight.filter(({ from, to }) => from !== member && to !== member)
    },
    deliver: (from?: string, to?: string) => {
      const isSelected = (one: { from: Member; to: Member }): boolean =>
        from === undefined || (one.from.name === from && one.to.name === to)
      for (let at; (at = this.#inFlight.findIndex(isSelected)) >= 0; ) {
        for (const { from: sender, to: receiver, batch } of this.#inFlight.splice(at, 1)) {
          this.#logBatch(sender, receiver, batch)
          receiver.layer.onMessage(sender.peer, batch)
          this.#step(receiver)
        }
      }
    },
    settle: () => {
      this.run('deliver')
      this.run('tick')
      this.run('deliver')
      this.#output = []
    },
    tick: (seconds = '0.08') => this.#members.forEach(({ env, layer }) => env.advance(layer, 1000 * Number(seconds))),
    set: (name, key, value) => this.#write(this.#member(name), key, value),
    delete: (name, key) => this.#write(this.#member(name), key),
    get: (name, key) => {
      const entry = this.#member(name).replication.read(shardOf(key), key, false)
      this.#output.push(`${name}: ${entry === false ? `cannot answer for ${key}` : describe(key, entry)}`)
    },
    state: () => this.#members.forEach((member) => this.#logState(member)),
  }

  #start(name: string): Member {
    if (this.#disks?.has(name) === false) this.#disks.set(name, new ScriptedDisk(this.#started))
    if (!this.#machines.includes(name)) this.#machines.push(name)
    const machine = FIRST_MACHINE + this.#machines.indexOf(name)
    const register = this.#voters && new ScriptedRegister(machine, this.#disks !== undefined)
    const member = new Member(name, this.#started++, () => this.#now, this.#disks?.get(name), register)
    this.#members.set(name, member)
    return member
  }

  #setLease(member: Member, hasLease: boolean): void {
    if (hasLease !== member.isInTerm) this.#output.push(`${member.name}: has ${hasLease ? 'a' : 'no'} quorum`)
    member.isInTerm = hasLease
  }

  /** Lets the voters answer a member's write to the register, if it reaches a majority. Returns whether they have. */
  #answerWrite({ name, register, members, witnesses, replication }: Member): boolean {
    const running = members.filter((other) => this.#members.get(other.name) === other)
    const reached = [name, ...running.map((other) => other.name), ...witnesses].sort()
    const sent = register?.pending
    if (register === undefined || sent === undefined || !this.#voters?.isMajority(reached)) return false
    const result = this.#voters.exchange(reached, sent)
    this.#output.push(`${name} ⇄ voters ${this.#voters.among(reached).join(' ')}  ${describeExchange(sent, result)}`)
    register.answer(result)
    replication.flush()
    return true
  }

  #member(name: string): Member {
    const member = this.#members.get(name)
    if (member === undefined) throw new Error(`${name} is not running`)
    return member
  }

  #write({ name, replication }: Member, key: string, value?: string): void {
    this.#keys.set(shardOf(key), key)
    const shard = replication.open(shardOf(key))
    if (shard === undefined) return void this.#output.push(`${name}: does not serve ${key}`)
    const stamp = replication.nextStamp(shard)
    const fields = { version: stamp.version, expiresAt: Infinity, label: labelOf('own'), uses: 0, usedAt: 0 }
    const entry = value === undefined ? undefined : new Entry(fields, encodeUtf8(value))
    replication.write(shard, { ...stamp, kind: 'write', entries: [{ key, entry }] }, (isCommitted) =>
      this.#output.push(`${name}: ${isCommitted ? 'commits' : 'aborts'} ${describe(key, entry)}`),
    )
  }

  /** Lets a member do all that it can, and collects its messages. */
  #step(member: Member): void {
    const { name, env, layer, replication, disk } = member
    for (let events; (events = env.takeEvents() as ReplicationEvent[]).length > 0; env.advance(layer, 0)) {
      for (const event of events) {
        if (event.type === 'send-due') replication.flush()
        if (event.type === 'diverged')
          this.#output.push(`${name}: reports that its copy and ${event.member}'s have diverged`)
        if (event.type === 'loss') this.#output.push(`${name}: reports the loss of ${event.members.join(', ')}`)
      }
    }
    const written = disk?.unconfirmed.shift()
    if (disk !== undefined && written !== undefined) {
      this.#logDisk(name, disk, written.batch)
      written.onDurable()
      return this.#step(member)
    }
    layer.checkInvariants()
    for (const { to: peer, message } of env.takeSent()) {
      const to = [...this.#members.values()].find((other) => other.peer === peer)
      if (to !== undefined) this.#inFlight.push({ from: member, to, batch: message as ReplicationBatch })
    }
    const view = `view ${replication.change.number} is ${replication.change.phase}${replication.isWaitingForDisks ? ', and waits for a disk' : ''}`
    if (view !== this.#views.get(member)) this.#output.push(`${name}: ${view}`)
    this.#views.set(member, view)
    if (this.#answerWrite(member)) this.#step(member)
  }

  /** During a view change, the messages that only acknowledge others are left out. */
  #logBatch(from: Member, to: Member, { header, records }: ReplicationBatch): void {
    const parts = readRecords(join(records), ANY_CLOCK).map((record) => this.#describeRecord(record))
    const isSettled = [...this.#members.values()].every(({ replication }) => replication.isSettled)
    const link = to.replication.change.participants.find((other) => other.link.peer === from.peer)?.link
    if (isSettled && link !== undefined && header.received > link.acknowledged) parts.push('stored')
    if (isSettled && link !== undefined && header.committed > link.committed) parts.push('committed')
    if (parts.length > 0) this.#output.push(`${from.name} → ${to.name}  ${parts.join(', ')}`)
  }

  #logDisk(name: string, disk: ScriptedDisk, batch: readonly StorageWrite[]): void {
    const parts: string[] = []
    for (const [storageKey, row] of batch) {
      if (row === undefined || !storageKey.startsWith(ROW_KEYS.from)) continue
      for (const reader = new RowReader(row); !reader.isAtEnd; ) {
        const { kind, shard, body } = reader.next()
        const key = this.#keys.get(shard)
        const from = new ByteReader(body)
        if (key === undefined) continue
        if (kind === 'drop') parts.push(`drop ${key}`)
        if (kind === 'step') parts.push(...readRecords(body, ANY_CLOCK).map((step) => this.#describeRecord(step)))
        if (kind !== 'snapshot') continue
        const view = from.integer('a view')
        from.integer('a digest')
        parts.push(`${describe(key, ShardCopy.read(from, ANY_CLOCK).get(key))} in view ${view}`)
      }
    }
    const { latest } = disk.read().history
    if (latest !== disk.view) parts.push(`history up to view ${latest}`)
    disk.view = latest
    if (parts.length > 0) this.#output.push(`${name}'s disk: ${parts.join(', ')}`)
  }

  #describeRecord(record: LinkRecord): string {
    if (record.type === 'proposal') return `proposal of view ${record.number}`
    if (record.type === 'done') return `done ${record.phase}`
    if (record.type === 'slot' || record.type === 'searched') return record.type
    const key = this.#keys.get(record.shard) as string
    if ('copy' in record) return `${record.type} ${describe(key, record.copy.get(key))}`
    if (record.type !== 'change') return `${record.type} ${key}`
    const [written] = record.change.entries
    return written === undefined
      ? `mark ${key} with view ${record.change.view}`
      : `change ${describe(written.key, written.entry)}`
  }

  #logState({ name, replication }: Member): void {
    const copies = [...replication.local].map((shard) => {
      const key = this.#keys.get(shard.id) as string
      const role = replication.availabilityOf(shard.id) === 'foreign' ? 'backup' : 'owner'
      const pending = shard.hasPending ? `, pending ${describe(key, shard.get(key))}` : ''
      return `${describe(key, shard.copy.get(key))} (${role}${pending})`
    })
    this.#output.push(`${name}: ${copies.sort().join(', ') || 'no copies'}`)
  }
}

function describe(key: string, entry: Entry | undefined): string {
  if (entry?.isTombstone) return `tombstone of ${key}`
  return entry?.value === undefined ? `no ${key}` : `${key}=${decodeUtf8(entry.value)}`
}

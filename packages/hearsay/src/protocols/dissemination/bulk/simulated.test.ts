import { createHash } from 'node:crypto'
import { describe, expect, it } from 'vitest'
import type { Env, PeerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import { Stack } from '../../../core/stack.ts'
import { BULK_TAGS, RENDEZVOUS_TAGS } from '../../../core/tags.ts'
import { Participants, Rendezvous } from '../../sampling/index.ts'
import { Simulation } from '../../../sim/index.ts'
import { Bulk } from './bulk.ts'
import type { BulkEvent } from './events.ts'
import { CHUNK_BYTES, encodeManifest, HASH_BYTES, type Manifest, manifestOf, partsOf } from './manifest.ts'
import type { BulkMessage } from './messages.ts'
import type { BulkOptions } from './options.ts'
import type { PartStore } from './part-store.ts'

const sha256 = (bytes: Uint8Array): Uint8Array => new Uint8Array(createHash('sha256').update(bytes).digest())

/** A payload of as many whole chunks, and a little more. */
class Payload {
  readonly chunks: Uint8Array[]
  readonly hashes: Uint8Array
  readonly manifest: Manifest
  readonly id: Uint8Array

  constructor(chunks: number) {
    const bytes = new Uint8Array(chunks * CHUNK_BYTES + 100).map((_, i) => (i * 31 + (i >> 16)) & 255)
    this.chunks = Array.from({ length: chunks + 1 }, (_, i) => bytes.subarray(i * CHUNK_BYTES, (i + 1) * CHUNK_BYTES))
    this.hashes = new Uint8Array(Buffer.concat(this.chunks.map(sha256)))
    this.manifest = manifestOf(bytes.length, this.hashes, sha256)
    this.id = sha256(encodeManifest(this.manifest))
  }
}

/** A store in memory, on a disk that takes a millisecond. */
class Shelf implements PartStore {
  readonly chunks: (Uint8Array | undefined)[]
  readonly #env: Env
  /** Chunks that peers wait for; let go one after the other. */
  readonly #acts: (() => void)[] = []

  constructor(env: Env, chunks: readonly (Uint8Array | undefined)[]) {
    this.#env = env
    this.chunks = [...chunks]
  }

  check(hashes: Uint8Array, done: (chunks: Iterable<number>) => void): void {
    const isGood = (chunk: Uint8Array | undefined, i: number): boolean =>
      chunk !== undefined && Buffer.from(sha256(chunk)).equals(hashes.subarray(i * HASH_BYTES, (i + 1) * HASH_BYTES))
    const good = this.chunks.flatMap((chunk, i) => (isGood(chunk, i) ? [i] : []))
    this.#later(() => done(good))
  }

  read(chunk: number, _to: PeerId, done: (bytes: Uint8Array | undefined) => void): void {
    this.#later(() => done(this.chunks[chunk]))
  }

  write(chunk: number, bytes: Uint8Array, done: () => void): void {
    this.#later(() => {
      this.chunks[chunk] = bytes
      done()
    })
  }

  /** The disk is done with what came first. */
  work(): void {
    this.#acts.shift()?.()
  }

  #later(act: () => void): void {
    this.#acts.push(act)
    this.#env.setTimer(1, 255, 0)
  }
}

/** Lets a shelf work by its node's timers. */
class Disk implements Layer {
  shelf: Shelf | undefined
  readonly env: Env

  constructor(env: Env) {
    this.env = env
  }

  start(): void {}
  onMessage(): void {}
  onEvent(): void {}

  onTimer(): void {
    this.shelf?.work()
  }
}

/** Nodes that all know one another, of which some want one payload. */
class Town {
  readonly sim: Simulation
  readonly bulks: Bulk[] = []
  readonly disks: Disk[] = []
  readonly done = new Set<number>()
  readonly payload: Payload
  readonly #size: number
  readonly #options: Partial<BulkOptions>

  constructor(
    seed: number,
    size: number,
    { chunks = 40, ...options }: Partial<BulkOptions> & { readonly chunks?: number } = {},
    others: Readonly<Record<number, (env: Env) => Layer>> = {},
  ) {
    this.payload = new Payload(chunks)
    this.#size = size
    this.#options = options
    this.sim = new Simulation({ seed, network: { latency: { kind: 'uniform', minMs: 1, maxMs: 5 } } })
    this.sim.onEvent(({ index }, event) => this.#onEvent(index, event as BulkEvent))
    for (let i = 0; i < size; i++) this.sim.addNode(others[i] ?? ((env) => this.make(env)))
  }

  /** A node that knows everybody. */
  make(env: Env): Stack {
    const stack = new Stack(env)
    const participants = stack.add({}, (own) => new Participants(own))
    const meetings = stack.add(RENDEZVOUS_TAGS, (own) => new Rendezvous(own, `n${env.self}`, participants))
    this.bulks[env.self] = stack.add(BULK_TAGS, (own) => new Bulk(own, meetings, sha256, this.#options))
    this.disks[env.self] = stack.add({}, (own) => new Disk(own))
    for (let peer = 0; peer < this.#size; peer++) if (peer !== env.self) stack.onEvent(joined(peer))
    return stack
  }

  give(node: number): void {
    const { manifest, hashes, chunks } = this.payload
    this.bulks[node]?.offer(manifest, hashes, this.#shelf(node, chunks))
    this.done.add(node)
  }

  /** A node looks for the payload, and fetches it. */
  fetch(node: number, has: readonly (Uint8Array | undefined)[] = []): void {
    this.#shelf(node, has)
    this.bulks[node]?.seek(this.payload.id)
  }

  /** Until all of these have it. */
  run(...nodes: number[]): void {
    this.sim.runUntil(() => nodes.every((node) => this.done.has(node)), 300_000)
    for (const node of nodes) expect([node, this.isWhole(node)]).toEqual([node, true])
  }

  isWhole(node: number): boolean {
    return this.payload.chunks.every((chunk, i) => Buffer.from(this.chunksOf(node)[i] ?? []).equals(chunk))
  }

  chunksOf(node: number): readonly (Uint8Array | undefined)[] {
    return this.disks[node]?.shelf?.chunks ?? []
  }

  sum(key: keyof Bulk['counters']): number {
    return this.bulks.reduce((total, bulk) => total + bulk.counters[key], 0)
  }

  #shelf(node: number, chunks: readonly (Uint8Array | undefined)[]): Shelf {
    const disk = this.disks[node] as Disk
    disk.shelf = new Shelf(disk.env, chunks)
    return disk.shelf
  }

  #onEvent(node: number, event: BulkEvent): void {
    if (event.type === 'bulk-done') this.done.add(node)
    else if (event.type === 'bulk-found') {
      this.bulks[node]?.fetch(event.manifest, this.disks[node]?.shelf as Shelf)
    }
  }
}

function joined(peer: number): Event {
  const member = { node: `n${peer}`, peer: peer as PeerId, versions: [] }
  return { type: 'member-joined', member } as Event
}

function range(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, i) => from + i)
}

describe('a large payload', () => {
  it.each([1, 2, 3])('reaches all, checked, each part once, and most of it not from who had it, seed %i', (seed) => {
    const town = new Town(seed, 10, { chunks: 120 })
    town.give(0)
    for (const node of range(1, 10)) town.fetch(node)
    town.run(...range(1, 10))
    const parts = partsOf(town.payload.manifest)
    expect([town.sum('partsReceived'), town.sum('partsSent'), town.sum('unwanted')]).toEqual([9 * parts, 9 * parts, 0])
    expect(town.bulks[0]?.counters.partsSent).toBeLessThan(4 * parts)
  })

  it('reaches the few of many who want it, whoever they are, and costs the others next to nothing', () => {
    const town = new Town(1, 200)
    const some = [17, 18, 55, 102, 199]
    town.give(0)
    for (const node of some) town.fetch(node)
    town.run(...some)
    expect(town.sum('partsSent')).toBe(some.length * partsOf(town.payload.manifest))
    for (const node of range(1, 200)) if (!some.includes(node)) expect(town.chunksOf(node)).toEqual([])
    const { byTag } = town.sim.counters
    expect((byTag[RENDEZVOUS_TAGS.meet] as number) + (byTag[RENDEZVOUS_TAGS.met] as number)).toBeLessThan(100)
  })

  it('reaches a crowd of whom nobody has more partners than it may', () => {
    const town = new Town(4, 60, { chunks: 8, partners: 4, maxPartners: 8 })
    town.give(30)
    const others = range(0, 60).filter((node) => node !== 30)
    for (const node of others) town.fetch(node)
    town.run(...others)
    expect(town.bulks[30]?.counters.partsSent).toBeLessThan(20 * partsOf(town.payload.manifest))
  })

  it('is waited for until somebody has it', () => {
    const town = new Town(1, 5)
    town.fetch(3)
    town.sim.run(10_000)
    town.give(1)
    town.run(3)
  })

  it('that is empty is fetched too', () => {
    const town = new Town(1, 3)
    const manifest = { size: 0, pages: new Uint8Array(0) }
    const shelf = new Shelf(town.disks[0]?.env as Env, [])
    ;(town.disks[0] as Disk).shelf = shelf
    town.bulks[0]?.fetch(manifest, shelf)
    town.sim.run(10)
    expect([...town.done]).toEqual([0])
  })

  it('goes on where it was after an end in the middle; what was spoilt meanwhile comes again', () => {
    const town = new Town(1, 4)
    town.give(0)
    for (const node of [1, 2, 3]) town.fetch(node)
    town.sim.runUntil(() => town.chunksOf(3).filter(Boolean).length >= 20, 60_000)
    const half = [...town.chunksOf(3)]
    const kept = half.filter((chunk) => chunk !== undefined).length
    half[half.findIndex((chunk) => chunk !== undefined)] = new Uint8Array(CHUNK_BYTES)
    town.sim.nodes[3]?.crash()
    town.sim.run(1000)
    town.sim.nodes[3]?.restart((env) => town.make(env))
    town.fetch(3, half)
    town.run(3)
    expect(town.bulks[3]?.counters.partsReceived).toBe(partsOf(town.payload.manifest) - kept + 1)
  })

  it('comes from others when who had it first is gone', () => {
    const town = new Town(2, 5)
    town.give(0)
    for (const node of range(1, 5)) town.fetch(node)
    const isAbroad = (_: unknown, i: number): boolean => range(1, 5).some((node) => town.chunksOf(node)[i])
    town.sim.runUntil(() => town.payload.chunks.every(isAbroad), 60_000)
    town.sim.nodes[0]?.crash()
    town.run(...range(1, 5))
  })

  it('comes from others when who gave it says goodbye', () => {
    const town = new Town(2, 5)
    town.give(0)
    town.give(1)
    town.fetch(2)
    town.sim.runUntil(() => town.chunksOf(2).filter(Boolean).length >= 10, 60_000)
    const key = Buffer.from(town.payload.id).toString('hex')
    town.bulks[0]?.close(key)
    town.run(2)
    expect(town.sum('stalled')).toBe(0)
  })

  it.each([
    ['rubbish', 'bad'],
    ['nothing', 'stalled'],
  ] as const)('is fetched elsewhere from who claims to have it and sends %s', (what, counter) => {
    const liar = (env: Env): Layer => ({
      start() {},
      onTimer() {},
      onEvent() {},
      onMessage(from, message) {
        const told = message as BulkMessage
        const send = (answer: BulkMessage): void => env.send(from, answer, 'link')
        const bits = new Uint8Array(6).fill(255)
        if (told.tag === BULK_TAGS.have && told.isQuestion) {
          send({ tag: BULK_TAGS.have, id: told.id, first: 0, bits, isQuestion: true })
        }
        if (told.tag !== BULK_TAGS.want || what === 'nothing') return
        for (const part of told.parts) {
          send({ tag: BULK_TAGS.part, id: told.id, part, bytes: new Uint8Array(part === 41 ? 41 * HASH_BYTES : 9) })
        }
      },
    })
    const town = new Town(3, 6, {}, { 5: liar })
    town.give(0)
    town.fetch(1)
    const { id } = town.payload
    const hello: BulkMessage = {
      tag: BULK_TAGS.have,
      id,
      first: 0,
      bits: new Uint8Array(6).fill(255),
      isQuestion: true,
    }
    town.sim.runUntil(() => town.chunksOf(1).filter(Boolean).length >= 1, 60_000)
    town.bulks[1]?.onMessage(5 as PeerId, hello)
    town.run(1)
    expect(town.bulks[1]?.counters[counter]).toBeGreaterThan(0)
  })

  it('that nobody asked for, or of which there are too many, is refused', () => {
    const town = new Town(1, 2)
    town.give(0)
    const id = new Uint8Array(HASH_BYTES)
    const stray: BulkMessage[] = [
      { tag: BULK_TAGS.part, id, part: 0, bytes: new Uint8Array(9) },
      { tag: BULK_TAGS.want, id: town.payload.id, parts: [0, 1e9, -1] },
      { tag: BULK_TAGS.got, id, parts: [7] },
      { tag: BULK_TAGS.manifest, bytes: encodeManifest(town.payload.manifest) },
    ]
    for (const message of stray) town.bulks[0]?.onMessage(1 as PeerId, message)
    town.sim.run(100)
    expect([town.sum('partsReceived'), town.sum('partsSent')]).toEqual([0, 0])
    const open = (size: number): unknown =>
      town.bulks[1]?.fetch({ size, pages: new Uint8Array(HASH_BYTES) }, town.disks[0]?.shelf as Shelf)
    for (let size = 1; size <= 256; size++) open(size)
    expect(() => open(257)).toThrow('more than 256 large payloads')
  })
})

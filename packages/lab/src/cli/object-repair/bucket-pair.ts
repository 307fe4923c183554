import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { createNode, type HearsayNode } from 'hearsay'
import { forEachConcurrently, inspect, Region, type ScanOptions } from '../../studies/object-repair/app.ts'
import type { Bucket } from '../../studies/object-repair/bucket.ts'
import { type Action, decide, supersedes } from '../../studies/object-repair/versions.ts'
import type { StateFolder } from './state-folder.ts'
import { createKeyCheck, followUpOf, type Step, shortHash, stepOf } from './steps.ts'

/** One of the two buckets. */
export interface Side {
  readonly url: string
  readonly bucket: Bucket & {
    /** The keys of the folder markers (empty objects) that were skipped in the most recent listing. */
    readonly folderMarkers?: ReadonlySet<string>
    assertConditionalWrites?(needs: { readonly maxBytes: number; readonly deletes: boolean }): Promise<void>
  }
}

/** A key that could not be repaired. */
export interface Problem {
  readonly bucket: string
  readonly key: string
  readonly reason: string
}

/** A step of the repair plan that can be carried out now. */
export interface Task {
  readonly step: Step
  /** The steps that must run after this step. */
  readonly followUps: readonly Step[]
  run(): Promise<void>
}

/** Options for {@link BucketPair.start}. */
export interface PairOptions {
  readonly state: StateFolder
  readonly bytesPerSecond: number
  readonly signal: AbortSignal
  readonly onProgress: (label: string, fraction?: number) => void
}

type Member = Side & { readonly region: Region; readonly peer: string; readonly peerUrl: string }

/**
 * Two buckets to repair. Each bucket is managed by a `Region` from the object-repair case study. Both regions run in
 * this process and communicate over encrypted loopback sockets.
 */
export class BucketPair implements AsyncDisposable {
  readonly #nodes: readonly HearsayNode[]
  readonly #members: readonly Member[]
  readonly #options: PairOptions
  #unreadable: Problem[] = []

  private constructor(nodes: readonly HearsayNode[], sides: readonly Side[], options: PairOptions) {
    const { state, bytesPerSecond, signal } = options
    const clock = {
      get now(): number {
        return performance.timeOrigin + performance.now() // the index has times from earlier runs
      },
      sleep: (ms: number) => sleep(ms, undefined, { signal }),
    }
    const shared = { clock, bytesPerSecond, secret: randomBytes(16) }
    this.#nodes = nodes
    this.#options = options
    this.#members = sides.map(({ url, bucket }, i) => {
      const saveEntry = (key: string): void => state.saveEntry(url, key)
      const region = new Region(nodes[i] as HearsayNode, {
        ...shared,
        bucket,
        saveEntry,
        index: state.indexes.get(url),
      })
      state.indexes.set(url, region.index)
      return { url, bucket, region, peer: (nodes[1 - i] as HearsayNode).name, peerUrl: (sides[1 - i] as Side).url }
    })
  }

  static async start(sides: readonly [Side, Side], options: PairOptions): Promise<BucketPair> {
    const common = { bind: '127.0.0.1:0', key: randomBytes(32) }
    const nodes = await Promise.all(['a', 'b'].map((name) => createNode({ ...common, name })))
    const [a, b] = nodes as [HearsayNode, HearsayNode]
    const pair = new BucketPair(nodes, sides, options)
    try {
      await b.join(a.address)
      return pair
    } catch (error) {
      await pair[Symbol.asyncDispose]()
      throw error
    }
  }

  /**
   * Scans both buckets, and updates their indexes in memory only. Returns any warnings. Also returns the URL of each
   * bucket that appears to have been wiped, restored or replaced.
   * @param isAllowed - Returns true for an expected change. Such a change does not make a bucket look wiped, restored
   *   or replaced.
   */
  async scan(
    isAllowed: (id: string) => boolean,
    options: Pick<ScanOptions, 'verify'> = {},
  ): Promise<{ warnings: string[]; doubtful: string[] }> {
    const { state, signal, onProgress } = this.#options
    const doubtful: string[] = []
    const warnings: string[] = []
    this.#unreadable = []
    for (const { url, bucket, region, peerUrl } of this.#members) {
      onProgress(`listing ${url}`)
      const { isDistrusted, rolledBack, unreadable } = await region.scan({
        ...options,
        isAllowed: (key, object) => isAllowed(shortHash([url, key, object?.etag, object?.modifiedAt], 32)),
        isPending: (version) => supersedes(decide(state.indexes.get(peerUrl)?.entries.get(version.key), version)?.kind),
        inspect: (object) => state.checksum(url, object, () => inspect(bucket, object)),
        onProgress: (done, total) => onProgress(`reading ${done} of ${total} objects in ${url}`, done / total),
      })
      signal.throwIfAborted()
      for (const [key, error] of unreadable)
        this.#unreadable.push({ bucket: url, key, reason: `it cannot be read: ${(error as Error).message}` })
      for (const key of rolledBack)
        warnings.push(
          `${url}${key} went back to an earlier state, so that change deletes and replaces nothing; if you rolled it back on purpose, make a plan with --allow-mass-change`,
        )
      if (isDistrusted) doubtful.push(url)
    }
    for (const url of doubtful)
      warnings.push(
        `${url} looks wiped, restored or replaced, so its changes delete and replace nothing; if you changed most of its objects on purpose, make a plan with --allow-mass-change`,
      )
    const [a, b] = this.#members.map(liveKeysOf) as [Set<string>, Set<string>]
    if (a.size > 0 && b.size > 0 && ![...a].some((key) => b.has(key)))
      warnings.push('the buckets have no key in common; check that both are the ones you mean')
    return { warnings, doubtful }
  }

  /**
   * Returns the tasks that would make the buckets equal, and the keys that cannot be repaired. Does not write to either
   * bucket.
   */
  async plan(): Promise<{ tasks: Task[]; problems: Problem[] }> {
    const keys = this.#members.flatMap((member) => [...liveKeysOf(member), ...(member.bucket.folderMarkers ?? [])])
    const check = createKeyCheck(new Set([...keys, ...this.#unreadable.map(({ key }) => key)]))
    const tasks: Task[] = []
    const problems: Problem[] = [...this.#unreadable]
    this.#options.onProgress('comparing')
    for (const member of this.#members) {
      const { url, region, peer } = member
      const actions = await region.plan(peer)
      const unreadable = new Set(this.#unreadable.flatMap(({ bucket, key }) => (bucket === url ? key : [])))
      const planned = new Set(actions.map(({ version }) => version.key))
      for (const [key, { isCorrupt }] of region.index.entries)
        if (isCorrupt && !planned.has(key))
          problems.push({ bucket: url, key, reason: 'it is corrupt, and the other bucket has no intact copy' })
      await forEachConcurrently(actions, async (action) => {
        if (action.kind === 'record') return await region.apply(peer, action)
        if (unreadable.has(action.version.key)) return
        const task = this.#taskOf(member, action)
        const reason = check(task.step)
        if (reason === undefined) tasks.push(task)
        else problems.push({ bucket: url, key: task.step.key, reason })
      })
    }
    return { tasks, problems }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#nodes.map((node) => node.close()))
  }

  #taskOf({ url, region, peer, peerUrl }: Member, action: Action): Task {
    return { step: stepOf(url, action), followUps: followUpOf(peerUrl, action), run: () => region.apply(peer, action) }
  }
}

function liveKeysOf({ region }: Member): Set<string> {
  return new Set([...region.index.entries.values()].flatMap(({ object }) => object?.key ?? []))
}

import { OrSet } from '../../../packages/hearsay/src/index.ts'
import { YjsDocument } from '../../../packages/hearsay/src/adapters/yjs/index.ts'
import { MemoryDisk } from '../../../packages/hearsay/src/testing/index.ts'
import { type DataNetwork, type DataNode, dataNetwork } from '../../support/data-node.ts'

/** A store or CRDT that holds a set of words. */
export interface Words {
  ready(options?: { timeoutMs: number }): Promise<void>
  close(options?: { timeoutMs: number }): Promise<unknown>
  readonly add: (word: string) => Promise<void>
  delete(word: string): Promise<void>
  readonly read: () => string[]
}

/** Opens {@link Words} under a name. */
export type OpenWords = (node: DataNode, name: string, durable?: false) => Promise<Words>

/** The kinds of data that a data directory keeps under a name. */
export const KINDS: Readonly<Record<'store' | 'crdt' | 'yjs', OpenWords>> = {
  async store(node, name, durable) {
    const store = await node.store(name, { durable })
    return {
      ready: (options) => store.ready(options),
      close: (options) => store.close(options),
      add: (word) => store.set(word, word),
      delete: (word) => store.delete(word),
      read: () => [...store.entries()].map(([key]) => key),
    }
  },
  async crdt(node, name, durable) {
    const set = node.crdt(name, OrSet, { durable })
    const save = (change: () => unknown): Promise<void> => {
      change()
      return set.flush()
    }
    return {
      ready: (options) => set.ready(options),
      close: (options) => set.close(options),
      add: (word) => save(() => set.value.add(word)),
      delete: (word) => save(() => set.value.delete(word)),
      read: () => [...set.value.values()].map(String).sort(),
    }
  },
  async yjs(node, name, durable) {
    const document = node.crdt(name, YjsDocument, { durable })
    const save = (change: () => unknown): Promise<void> => {
      change()
      return document.flush()
    }
    const map = () => document.value.doc.getMap('words')
    return {
      ready: (options) => document.ready(options),
      close: (options) => document.close(options),
      add: (word) => save(() => map().set(word, 1)),
      delete: (word) => save(() => map().delete(word)),
      read: () => [...map().keys()].sort(),
    }
  },
}

/** Servers with data directories. Members whose names start with the same letter are the workers of one host. */
export class Site {
  readonly net: DataNetwork
  readonly warnings: string[] = []
  readonly #disks = new Map<string, MemoryDisk>()
  readonly #open: OpenWords
  readonly #isStrict: boolean

  constructor(open: OpenWords, { seed = 1, isStrict = false }: { seed?: number; isStrict?: boolean } = {}) {
    this.net = dataNetwork({ seed })
    this.#open = open
    this.#isStrict = isStrict
  }

  disk(name: string): MemoryDisk {
    const host = name.slice(0, 1)
    if (!this.#disks.has(host)) this.#disks.set(host, new MemoryDisk())
    return this.#disks.get(host) as MemoryDisk
  }

  async start<const Names extends readonly string[]>(...names: Names): Promise<{ [I in keyof Names]: DataNode }> {
    const { net } = this
    const nodes: DataNode[] = []
    for (const name of names) {
      const security = this.#isStrict ? { strict: net.identity(name), key: new Uint8Array(32) } : {}
      const node = await net.createNode({ name, join: names, dataDir: '/data', disk: this.disk(name), ...security })
      nodes.push(node.on('warning', ({ code, message }) => this.warnings.push(`${code}: ${message}`)))
    }
    await net.settle(Promise.all(nodes.map((node) => node.ready())))
    await net.advance(2000)
    return nodes as { [I in keyof Names]: DataNode }
  }

  /** Opens a name, and awaits `ready()`. */
  async open(node: DataNode, name = 'page', durable?: false): Promise<Words> {
    const words = await this.net.settle(this.#open(node, name, durable))
    await this.net.settle(words.ready())
    return words
  }

  /** Opens a name, changes it, and closes it. Returns the words that it had when it was ready. */
  async visit(node: DataNode, change?: (words: Words) => Promise<unknown>, name = 'page'): Promise<string[]> {
    const words = await this.open(node, name)
    const found = words.read()
    if (change !== undefined) await this.net.settle(change(words))
    await this.net.settle(words.close())
    return found
  }

  /** Returns the folders of a host's copies. */
  copies(name: string): string[] {
    const files = this.disk(name).list()
    return files.flatMap((path) => /^(\/data\/(?:stores|crdts)\/.*)\/reserve$/.exec(path)?.[1] ?? [])
  }

  async isLocked(name: string): Promise<boolean> {
    const mount = this.disk(name).mount()
    return (await Promise.all(this.copies(name).map((copy) => mount.isLocked(copy)))).includes(true)
  }

  /** Flips a bit in those rows of a host's copies whose key `matches`. */
  async damage(name: string, matches: (key: string) => boolean): Promise<void> {
    const mount = this.disk(name).mount()
    for (const copy of this.copies(name)) {
      const storage = await mount.openStorage(copy, () => {})
      const rows = [...storage.entries('')].filter(([key]) => matches(key))
      storage.write(
        rows.map(([key, value]) => [key, value.map((byte, i) => (i === value.length - 1 ? byte ^ 1 : byte))]),
        () => {},
      )
      await this.net.settle(Promise.resolve(storage.close?.()))
    }
  }
}

/** The data directories of whole clusters, recorded in virtual time. `disk.ts` covers the files of a real disk. */
import { shardedMap } from '../../packages/hearsay/src/plugins.ts'
import { MemoryDisk, virtualNetwork } from '../../packages/hearsay/src/testing/index.ts'
import type { DiskMount } from '../../packages/hearsay/src/testing/memory-disk.ts'

/** The keys that each cluster has written. */
export const KEYS: readonly string[] = Array.from({ length: 24 }, (_, i) => `key-${i}`)

/** The contents of a {@link MemoryDisk}, by path. */
export interface DiskImage {
  readonly files: ReadonlyMap<string, Uint8Array>
  readonly storages: ReadonlyMap<string, readonly (readonly [key: string, record: Uint8Array])[]>
}

/** A cluster that has stopped. */
export interface ClusterFixture {
  readonly title: string
  /** By the name of the machine. */
  readonly disks: ReadonlyMap<string, DiskImage>
  /** The map "shop", without its deleted keys. */
  readonly entries: ReadonlyMap<string, string>
}

interface Story {
  readonly names: string
  readonly ending: 'lost their power' | 'stopped together' | 'stopped in turn'
  /** A machine that loses its power before the last writes. */
  readonly outdated?: string
}

const STORIES: readonly Story[] = [
  { names: 'a', ending: 'lost their power' },
  ...['ab', 'abc'].flatMap((names): Story[] => [
    { names, ending: 'lost their power' },
    { names, ending: 'stopped together' },
    { names, ending: 'stopped in turn' },
    { names, ending: 'stopped together', outdated: 'b' },
  ]),
]

/** Runs and stops clusters of one, two and three machines. */
export async function recordClusters(): Promise<ClusterFixture[]> {
  const fixtures: ClusterFixture[] = []
  for (const story of STORIES) fixtures.push(await recordCluster(story))
  return fixtures
}

/** Returns a disk with the recorded contents. */
export async function restoreDisk({ files, storages }: DiskImage): Promise<MemoryDisk> {
  const disk = new MemoryDisk()
  const mount = disk.mount()
  for (const [path, bytes] of files) disk.writeFile(path, bytes)
  for (const [path, records] of storages) {
    const storage = await mount.openStorage(path, () => {})
    await new Promise<void>((resolve) => storage.write(records, resolve))
  }
  mount.unmount()
  return disk
}

async function recordCluster({ names, ending, outdated }: Story): Promise<ClusterFixture> {
  const net = virtualNetwork({ plugins: [shardedMap()] })
  const nodes = []
  for (const name of names) nodes.push(await net.createNode({ name, join: names.split(''), dataDir: '/data' }))
  const maps = nodes.map((node) => node.shardedMap<string>('shop'))
  const entries = new Map<string, string>()
  const write = async (key: string, value: string | undefined): Promise<void> => {
    await (value === undefined ? maps[0]?.delete(key) : maps[0]?.set(key, value))
    if (value === undefined) entries.delete(key)
    else entries.set(key, value)
  }
  await net.settle(Promise.all(maps.map((map) => map.ready())))
  await net.advance(15_000)
  await net.settle(Promise.all(KEYS.slice(4).map((key) => write(key, 'old'))))
  for (const node of nodes) if (node.name === outdated) net.cutPower(node)
  await net.advance(60_000)
  await net.settle(Promise.all(KEYS.slice(0, -4).map((key, i) => write(key, i % 4 === 3 ? undefined : 'new'))))

  if (ending === 'stopped together') await net.settle(Promise.all(net.nodes.map((node) => node.leave())))
  if (ending === 'stopped in turn') for (const node of net.nodes) await net.settle(node.leave())
  const disks = new Map<string, DiskImage>()
  for (const node of nodes) net.cutPower(node)
  for (const node of nodes) disks.set(node.name, await imageOf(net.disk(node)))
  const title = `${names.split('').join(', ')} ${ending}${outdated === undefined ? '' : `, and ${outdated} is out of date`}`
  return { title, disks, entries }
}

async function imageOf(disk: MemoryDisk): Promise<DiskImage> {
  const mount: DiskMount = disk.mount()
  const files = new Map(disk.list().map((path) => [path, disk.readFile(path) as Uint8Array]))
  const storages = new Map<string, (readonly [string, Uint8Array])[]>()
  const visit = async (path: string): Promise<void> => {
    const names = await mount.files.list(path)
    for (const name of names) await visit(`${path}/${name}`)
    if (names.length === 0 && !files.has(path))
      storages.set(path, [...(await mount.openStorage(path, () => {})).entries('')])
  }
  await visit('/data')
  return { files, storages }
}

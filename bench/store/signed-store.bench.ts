import { randomBytes } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createKeyPair, issueCertificate, type ReplicatedStore } from 'hearsay'
import { waitUntil } from '../../test/support/wait-until.ts'
import { cpuTimeOf } from '../support/cpu-time.ts'
import { summarize } from '../support/statistics.ts'
import { createDataNode, type DataNode } from '../../test/support/data-node.ts'

const ROUNDS = 3
const KEYS = 10_000
const GROUP = 100
const STEPS = ['replicated write', 'first sync', 'opening a folder']

const key = randomBytes(32)
const operator = createKeyPair()
const value = new Uint8Array(100)

type Write = (store: ReplicatedStore, keys: readonly string[]) => Promise<unknown>
const setEach: Write = (store, keys) => Promise.all(keys.map((name) => store.set(name, value)))
const setTogether: Write = (store, keys) => store.batch(keys.map((name) => ({ key: name, value })))

// `npm run bench -- signed-store`: the CPU time per key of stores in strict mode, on all nodes in this process.
for (const [label, isStrict, write] of [
  ['default, set()', false, setEach],
  ['strict, set()', true, setEach],
  ['strict, batch()', true, setTogether],
] as const) {
  const rounds: number[][] = []
  for (let round = 0; round < ROUNDS; round++) rounds.push(await measure(isStrict, write))
  const perKey = (i: number): number => summarize(rounds.map((times) => times[i] as number)).median / KEYS
  process.stdout.write(`${label}: ${STEPS.map((step, i) => `${step} ${perKey(i).toFixed()} µs`).join(', ')}\n`)
}

/** Returns the CPU time of each of the steps. */
async function measure(isStrict: boolean, write: Write): Promise<number[]> {
  const a = await start('a', isStrict)
  const [b, c] = await Promise.all([start('b', isStrict, a.address), start('c', isStrict, a.address)])
  const [source, replica] = await Promise.all([a.store('bench'), b.store('bench')])
  await Promise.all([source.ready(), replica.ready()])
  const writing = await cpuTimeOf(async () => {
    for (let first = 0; first < KEYS; first += GROUP) {
      await write(
        source,
        Array.from({ length: GROUP }, (_, i) => `key-${first + i}`),
      )
      await waitUntil('the keys are replicated', () => replica.size === source.size, { everyMs: 1 })
    }
  })
  const sync = await cpuTimeOf(() => openFully(c))

  const durable = await mkdtemp(join(tmpdir(), 'hearsay-bench-'))
  await openFully(c, durable)
  await Promise.all([a.close(), b.close()])
  const opening = await cpuTimeOf(() => openFully(c, durable))
  await c.close()
  await rm(durable, { recursive: true })
  return [writing, sync, opening]
}

/** Opens the store, waits until it has every key, and closes it. */
async function openFully(node: DataNode, durable?: string): Promise<void> {
  const store = await node.store('bench', { durable })
  await waitUntil('the store has every key', () => store.size === KEYS)
  await store.close()
}

async function start(name: string, isStrict: boolean, seed?: string): Promise<DataNode> {
  const { publicKey, privateKey } = createKeyPair()
  const certificate = issueCertificate({ name, publicKey, operatorKey: operator.privateKey })
  const strict = isStrict ? { privateKey, certificate, operators: [operator.publicKey] } : undefined
  const node = await createDataNode({ name, bind: '127.0.0.1:0', join: seed, key, strict })
  await node.ready()
  return node
}

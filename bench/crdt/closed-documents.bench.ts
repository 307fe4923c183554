import { execFileSync } from 'node:child_process'
import { copyFileSync, linkSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { createNode, type HearsayNode } from 'hearsay'
import { crdt } from 'hearsay/plugins'
import { YjsDocument } from 'hearsay/yjs'

/**
 * `npm run bench -- closed-documents [COUNT]`: two servers in one process have no further closed documents on their
 * disks, and then COUNT each (default: 100,000). Prints their start-up time, heap and idle traffic, and the median time
 * until `ready()` for a document that is closed on the other server, and for a new name.
 */
const COUNT = Number(process.argv.slice(2).find((argument) => /^\d+$/.test(argument)) ?? 100_000)
const SAMPLES = 51
const IDLE_MS = 10_000
/** A file can have about 65,000 hard links. */
const MAX_LINKS = 50_000
const TEXT = 'All work and no play. '.repeat(200)

type Server = HearsayNode<readonly [ReturnType<typeof crdt>]>

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc') as () => void
const root = mkdtempSync(join(tmpdir(), 'hearsay-closed-documents-'))
try {
  await measure('warm-up')
  print(await measure('0 closed documents'))
  for (const name of ['a', 'b']) addClosedDocuments(join(root, name, 'crdts'))
  execFileSync('sync', ['--file-system', root]) // or the first flushes would write all these folders
  print(await measure(`${COUNT} closed documents`))
} finally {
  rmSync(root, { recursive: true })
}

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}

async function measure(label: string): Promise<string> {
  const key = new Uint8Array(32).fill(7)
  const options = { bind: '127.0.0.1:0', key, plugins: [crdt()] } as const
  const startedAt = performance.now()
  const a = await createNode({ ...options, name: 'a', dataDir: join(root, 'a') })
  const b = await createNode({ ...options, name: 'b', dataDir: join(root, 'b'), join: a.address })
  await Promise.all([a.ready(), b.ready()])
  const startMs = performance.now() - startedAt
  const added: number[] = []
  const existing: number[] = []
  let found = 0
  // A server always has some document open, so its commit thread keeps running.
  await a.crdt('open', YjsDocument).ready()
  for (let i = 0; i < SAMPLES; i++) {
    added.push((await visit(a, `${label} ${i}`)).readyMs)
    const { readyMs, text } = await visit(b, `${label} ${i}`)
    existing.push(readyMs)
    found += Number(text === TEXT)
  }
  await setTimeout(IDLE_MS)
  const sent = (): number => a.stats().bytesSent + b.stats().bytesSent
  const before = sent()
  await setTimeout(IDLE_MS)
  const bytesPerSecond = (sent() - before) / 2 / (IDLE_MS / 1000)
  collectGarbage()
  const heapMiB = process.memoryUsage().heapUsed / 2 ** 20
  await Promise.all([a.close(), b.close()])
  return [
    `${label}: start ${startMs.toFixed(0)} ms,`,
    `heap ${heapMiB.toFixed(1)} MiB, idle ${bytesPerSecond.toFixed(0)} B/s per server;`,
    `ready() of a new name ${median(added)} ms, of an existing one ${median(existing)} ms (${found} of ${SAMPLES} found)`,
  ].join(' ')
}

/** Opens a document, fills it if it is empty, and closes it. */
async function visit(server: Server, name: string): Promise<{ readonly readyMs: number; readonly text: string }> {
  const startedAt = performance.now()
  const document = server.crdt(name, YjsDocument)
  await document.ready()
  const readyMs = performance.now() - startedAt
  const body = document.value.doc.getText('body')
  const text = body.toJSON()
  if (text === '') body.insert(0, TEXT)
  await document.close()
  return { readyMs, text }
}

/** Adds folders whose files are hard links to those of one document, which saves most of the disk space. */
function addClosedDocuments(parent: string): void {
  const folder = join(parent, readdirSync(parent)[0] as string)
  const copy = readdirSync(folder)[0] as string
  let source = join(folder, copy)
  const files = readdirSync(source)
  for (let i = 0; i < COUNT; i++) {
    const target = join(parent, `page-${i}-${i.toString(16).padStart(32, '0')}`, copy)
    const isCopied = i % MAX_LINKS === 0
    mkdirSync(target, { recursive: true })
    for (const file of files) (isCopied ? copyFileSync : linkSync)(join(source, file), join(target, file))
    if (isCopied) source = target
  }
}

function median(values: readonly number[]): string {
  return (values.toSorted((x, y) => x - y)[values.length >> 1] as number).toFixed(1)
}

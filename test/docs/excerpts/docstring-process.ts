// Runs examples of the API reference on a private machine, one after the other. The arguments are their compiled files.
import { mkdirSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import type { Plugin, PluginContext } from 'hearsay/plugin-api'
import { defineAmbient } from './ambient.ts'
import { testing } from './library.ts'
import { startSeed, startServers } from './servers.ts'

interface Example {
  readonly origin: string
  readonly source: string
  run(
    first: typeof firstItem,
    schedule: (callback: () => unknown) => unknown,
  ): Promise<((context: PluginContext) => void) | undefined>
}

const TIMEOUT_MS = 60_000

const files = process.argv.slice(2)
process.chdir('/var/lib')
for (const folder of ['app', 'chat']) mkdirSync(folder)

let current = ''
const fail = (error: unknown): void => {
  console.error(current, error)
  process.exitCode = 1
}
process.on('uncaughtException', fail)

for (const file of files) await run(await import(file)).catch(fail)
process.stdout.write(`${files.length} examples have ended\n`)
process.exit()

async function run(example: Example): Promise<void> {
  const { origin, source } = example
  current = origin
  await startServers(source)
  if (source.includes("join: '10.")) await startSeed(source)
  const step = await defineAmbient(source)
  const deadline = performance.now() + TIMEOUT_MS
  const timers: (() => unknown)[] = []
  const result = example
    .run(firstItem, (callback) => timers.push(callback))
    .then(async (setup) => {
      for (const timer of timers) await timer()
      return setup
    })
  while ((await Promise.race([result, setImmediate('pending')])) === 'pending') {
    if (performance.now() > deadline) throw new Error('the example does not end')
    await step()
  }
  const setup = await result
  if (setup !== undefined) await installPlugin(setup)
  await setImmediate() // reports unhandled rejections
}

async function* firstItem<T>(items: AsyncIterable<T>): AsyncIterable<T> {
  for await (const item of items) return yield item
  throw new Error('the stream has ended without an item')
}

async function installPlugin(setup: (context: PluginContext) => void): Promise<void> {
  const net = testing.virtualNetwork()
  const disk = new testing.MemoryDisk()
  disk.writeFile('model.bin', 'weights')
  const plugin: Plugin = { name: 'example', setup: (context) => (setup(context), {}) }
  const node = await net.createNode({ disk, plugins: [plugin] })
  await net.settle(node.leave())
}

// Runs one excerpt of the documentation on a private machine. The arguments are its compiled file and its source.
import { mkdirSync } from 'node:fs'
import { waitUntil } from '../../support/wait-until.ts'
import { type Cluster, defineGlobals } from './globals.ts'
import { SCENES, type Scope } from './scenes.ts'
import { startSeed, startServers } from './servers.ts'

const [file, source] = process.argv.slice(2) as [string, string]
process.chdir('/var/lib')
for (const folder of ['models', 'shop']) mkdirSync(folder)

await startServers(source)
const joins = source.includes('createNode(') && /\bjoin\b(?!')/.test(source)
const joinedSeed = joins && !source.includes("join: '127.") ? await startSeed(source) : undefined
const cluster = await defineGlobals(source)

const ownListeners = process.listeners('SIGTERM')
const run = async (): Promise<Scope> => (await import(file)).scope
await (SCENES.find(([pattern]) => pattern.test(source))?.[1] ?? run)(run, cluster as Cluster)
const { node } = await run() // a module is evaluated only once

await joinedSeed?.()
if (joins && node !== undefined) await waitUntil('the node has joined', () => node.members().length > 1)
await new Promise(setImmediate) // reports unhandled rejections
process.stdout.write('the excerpt has ended\n')

// The listeners are called directly, so that their promises can be awaited.
const listeners = process.listeners('SIGTERM').filter((listener) => !ownListeners.includes(listener))
for (const listener of listeners) await Promise.resolve(listener('SIGTERM'))
const exitsByItself = /handleShutdown\(|fastifyHearsay|127\.0\.0\.1:3001/.test(source) // 3001 is the chat example
if (exitsByItself && listeners.length > 0) await new Promise(() => {})
if (listeners.length > 0) await node?.leave()
process.exit(0)

// A member for the check `nat`. It uses each feature with every other member, and prints what has worked.
import { join } from 'node:path'
import { LwwMap } from '../../../packages/hearsay/src/index.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { createDataNode } from '../../support/data-node.ts'

/** The argument of this process, as JSON. */
export interface MemberPlan {
  readonly name: string
  readonly bind: string
  readonly advertise: string
  readonly seed: string
  /** The advertised addresses of the other members, by name. */
  readonly others: Readonly<Record<string, string>>
  readonly folder: string
  readonly payloadBytes: number
}

const { name, bind, advertise, seed, others, folder, payloadBytes } = JSON.parse(process.argv[2] ?? '') as MemberPlan
const names = Object.keys(others)
/** A fixed key is safe here: the namespaces are isolated. */
const key = new Uint8Array(32).fill(1)
const payloadOf = (member: string): Buffer => Buffer.alloc(payloadBytes, member)
const print = (line: string): void => void process.stdout.write(`${line}\n`)

async function confirm(feature: string, worksWith: (other: string) => boolean): Promise<void> {
  await waitUntil(feature, () => names.every(worksWith), { timeoutMs: Number.POSITIVE_INFINITY })
  print(`works: ${feature}`)
}

const node = await createDataNode({ name, bind, advertise, key, join: seed === advertise ? [] : seed })
node.on('fail', (member) => print(`failed: ${member.name}`))
node.on('warning', ({ code, message }) => print(`warning: ${code} ${message}`))
node.handle('echo', (payload, { from }) => Buffer.concat([Buffer.from(from), payload]))

const topic = node.topic('greetings')
const publishers = new Set<string>()
topic.on('message', ({ from }) => publishers.add(from))
const flags = node.crdt('flags', LwwMap)
flags.value.set(name, true)
const store = await node.store('payload-ids')
await store.set(name, (await node.share(payloadOf(name))).id)

await confirm('membership', (other) => node.member(other)?.address === others[other])
await topic.ready({ minPeers: names.length })
await topic.publish('hello')
await confirm('topics', (other) => publishers.has(other))
await confirm('CRDTs', (other) => flags.value.get(other) === true)
await confirm('stores', (other) => store.get(other) !== undefined)

// A fetch verifies the content against its id.
for (const other of names) await node.fetch(store.get(other)?.text ?? '', join(folder, `${name}-from-${other}`))
print('works: payloads')

const echo = Buffer.concat([Buffer.from(name), payloadOf(name)])
const replies = await Promise.all(names.map((other) => node.request(other, 'echo', payloadOf(name))))
if (replies.every((reply) => echo.equals(reply))) print('works: rpc')

// Otherwise the fallback to TCP could hide that datagrams do not get through.
await confirm('UDP', (other) => node.member(other)?.transports.datagram === 'up')

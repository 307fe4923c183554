// A client for the check `chaos`. It publishes and subscribes on every stream, and records its history.
// SIGUSR2 publishes on the quiet topic, SIGINT ends the publishing, and SIGTERM leaves the cluster.
import { setTimeout as sleep } from 'node:timers/promises'
import { createNode, type TopicGap, type TopicMessage } from '../../packages/hearsay/src/index.ts'
import { historyWriter, ORDERS, type Stream } from './history.ts'

/** The argument of this process, as JSON. */
export interface ClientPlan {
  /** Unique per process, unlike the name of its node. */
  readonly client: number
  readonly name: string
  readonly seeds: readonly string[]
  readonly historyPath: string
}

const PUBLISH_INTERVAL_MS = 100
/** Every 50th message is large, so that faults also strike in the middle of a message. */
const LARGE = { every: 50, bytes: 100_000 }

const { client, name, seeds, historyPath } = JSON.parse(process.argv[2] ?? '') as ClientPlan
const record = historyWriter(historyPath)
const print = (line: string): void => void process.stdout.write(`${line}\n`)

const payloadOf = (publisher: number, sequence: number): string =>
  `${publisher} ${sequence} `.repeat(sequence % LARGE.every === 0 ? LARGE.bytes / 8 : 1)

function onMessage(stream: Stream, { text, sequence }: TopicMessage): void {
  const publisher = Number.parseInt(text, 10)
  if (text !== payloadOf(publisher, sequence)) throw new Error(`message ${sequence} is corrupt: ${text.slice(0, 50)}`)
  record({ type: 'delivered', stream, publisher, sequence })
}

function onGap(stream: Stream, { reason, from, sequence, missed }: TopicGap): void {
  record({ type: 'gap', stream, reason, from, sequence, missed })
}

// A fixed key is safe here: the namespaces are isolated.
const node = await createNode({ name, bind: '0.0.0.0', join: seeds, key: new Uint8Array(32).fill(1) })
node.on('warning', ({ code, message }) => print(`warning: ${code} ${message}`))

/** Subscribes to a stream, and returns a function that publishes the next message. */
function open(stream: Stream): () => Promise<void> {
  const topic = stream === 'broadcast' ? undefined : node.topic(stream, { order: ORDERS[stream] })
  if (topic === undefined) {
    node.on('broadcast', (message) => onMessage(stream, message)).on('broadcast-gap', (gap) => onGap(stream, gap))
  } else {
    topic.on('message', (message) => onMessage(stream, message)).on('gap', (gap) => onGap(stream, gap))
  }
  let count = 0
  return async () => {
    const sequence = ++count
    record({ type: 'publishing', stream, sequence })
    await (topic?.publish(payloadOf(client, sequence)) ?? node.broadcast(payloadOf(client, sequence)))
    record({ type: 'published', stream, sequence })
  }
}

const publishQuietly = open('quiet')
const busyStreams = (['ordered', 'causal', 'unordered', 'broadcast'] as const).map(open)
record({ type: 'subscribed', node: name })

await node.ready
await publishQuietly()
const stop = new AbortController()
const publishing = busyStreams.map(async (publish) => {
  while (!stop.signal.aborted) await Promise.all([publish(), sleep(PUBLISH_INTERVAL_MS)])
})

async function stopPublishing(): Promise<void> {
  stop.abort()
  await Promise.all(publishing)
}

process.on('SIGUSR2', () => void publishQuietly())
process.on('SIGINT', () => void stopPublishing().then(() => record({ type: 'finished' })))
process.on('SIGTERM', () => void stopPublishing().then(() => node.leave()))
print('ready')

/** Topics beside Redis pub/sub, and the socket.io adapter beside the Redis adapter. All server processes count. */
import { Deployment as SocketIo, SERVERS } from '../../test/interop/socket-io/deployment.ts'
import { waitUntil } from '../../test/support/wait-until.ts'
import type { Bench, Part, Round, Work } from '../all/bench.ts'
import type { Load } from './brokers/client-process.ts'
import { Deployment, type Topology } from './brokers/deployment.ts'

const SUBSCRIBERS = [1, 2, 3]
const BY_RATE = 'topic: deliver 100 bytes'
const BY_SIZE = 'topic: deliver a message'
const BROADCAST = 'socket.io: broadcast'
/** The bytes that the publisher sends per second, when the size of a message varies. */
const BYTES_PER_SECOND = 10e6
const SECONDS = 1

export const part: Part = async (bench) => {
  if (bench.wants(BY_RATE, BY_SIZE)) await compareTopics(bench)
  if (bench.wants(BROADCAST)) await compareSocketIo(bench)
}

/** One process publishes to three others. A cost is that of one delivery, whose order is verified. */
async function compareTopics(bench: Bench): Promise<void> {
  const topic = `${bench.keyPrefix('topic', '.')}events`
  const topology: Topology = { topic, publishers: [0], subscribers: SUBSCRIBERS, isText: false, isTimed: true }
  await using ours = new Deployment('hearsay')
  await using redis = new Deployment('redis-pipelined')
  await using streams = new Deployment('redis-streams-tls') // like a topic, it encrypts and retains messages
  const roundOf = (deployment: Deployment, load: Omit<Load, 'arrivals'>) => async (): Promise<number> =>
    (await deployment.run(topology, { ...load, arrivals: 'ticks' }, SECONDS)).cpu
  for (const deployment of [ours, redis, streams]) {
    await deployment.start(1 + SUBSCRIBERS.length, [topology])
    for (const perSecond of [10_000, 1000, 1000]) await roundOf(deployment, { bytes: 100, perSecond })()
  }
  const compare = (work: Omit<Work, 'via'>, load: Omit<Load, 'arrivals'>): Promise<void> =>
    bench.compare(
      { ...work, via: 'library' },
      roundOf(ours, load),
      { name: 'Redis pub/sub', round: roundOf(redis, load) },
      { name: 'Redis Streams, TLS', round: roundOf(streams, load) },
    )
  for (const perSecond of bench.sizes('topic rates', 200))
    await compare({ name: BY_RATE, size: perSecond, of: 'messages/s' }, { bytes: 100, perSecond })
  for (const bytes of bench.sizes('topic sizes', 1000))
    await compare(
      { name: BY_SIZE, size: bytes, of: 'bytes', items: bytes },
      { bytes, perSecond: BYTES_PER_SECOND / bytes },
    )
}

/** Three servers with one client each, so that the adapter's share of the cost is as large as possible. */
async function compareSocketIo(bench: Bench): Promise<void> {
  await using ours = await SocketIo.start('hearsay')
  await using redis = await SocketIo.start('redis') // auto-pipelining makes this adapter slower
  const [ourRound, theirRound] = [await connectClients(ours), await connectClients(redis)]
  for (let i = 0; i < 4; i++) await Promise.all([ourRound(1500)(), theirRound(1500)()])
  for (const rate of bench.sizes('broadcasts', 60))
    await bench.compare({ name: BROADCAST, via: 'adapter', size: rate, of: 'events/s' }, ourRound(rate), {
      name: 'Redis adapter',
      round: theirRound(rate),
    })
}

/** Returns the round for a rate. Each server broadcasts a third of the events, and each client must get all. */
async function connectClients(deployment: SocketIo): Promise<(perSecond: number) => Round> {
  let missing = 0
  for (const name of SERVERS) (await deployment.connect(name, name)).on('tick', () => missing--)
  return (perSecond) => async () => {
    const each = Math.ceil((perSecond * SECONDS) / SERVERS.length)
    const events = each * SERVERS.length
    missing += events * SERVERS.length
    const before = await deployment.cpu()
    await Promise.all(SERVERS.map((name) => deployment.call(name, 'load', name, each, perSecond / SERVERS.length)))
    await waitUntil('every event has arrived once', () => missing === 0)
    return ((await deployment.cpu()) - before) / events
  }
}

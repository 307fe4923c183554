import { endpointState, mailbox } from 'hearsay-extras'
import { store } from 'hearsay/plugins'
import type { StudyContext, StudyNetwork } from '../study.ts'
import { type Chat, type EdgeNode, EdgeServer, Phone, type Routing, type Uplink } from './app.ts'
import type { Fate, Parameter, User, Workload } from './workload.ts'

/**
 * The relative capacities of the servers in Mumbai, Delhi, Bangalore, Hyderabad, Pune and Chennai. The values are
 * fictional.
 */
const CAPACITIES = [10, 8, 7, 5, 4, 6]
const SETTLE_TIMEOUT_MS = 600_000

/** A message's outcome, with the times when it arrived, was accepted and was displayed. */
export interface TimedFate extends Fate {
  arrivedAt?: number
  acceptedAt?: number
  shownAt?: number
  /** The number of times that the message reached the recipient's phone. */
  transmissions: number
}

interface Edge {
  readonly node: EdgeNode
  readonly server: EdgeServer
  /** The functions that reset the open connections. */
  readonly connections: Set<() => void>
}

/**
 * Runs the workload until every message is either shown or reported as expired. If `crashes` is 0, the run ends
 * earlier, when the servers have accepted all messages.
 */
export async function runScenario(
  net: StudyNetwork,
  context: StudyContext<Parameter>,
  { users, messages, calmMs }: Workload,
  { routing, crashes }: { readonly routing: Routing; readonly crashes: number },
): Promise<TimedFate[]> {
  const { nodes, rate, peak, peakMs, headroom, cycleMs, ttlMs } = context.parameters
  const random = context.random('servers')
  const shares = Array.from({ length: nodes }, (_, i) => CAPACITIES[i % CAPACITIES.length] as number)
  const perShare = (rate * peak * headroom) / shares.reduce((sum, share) => sum + share)
  const start = async (node: EdgeNode, i: number): Promise<Edge> => {
    const mail = await node.mailbox('chat', { durable: net.path(`${routing}-${node.name}`) })
    const options = { capacity: (shares[i] as number) * perShare, routing, ttlMs, clock: net }
    const server = new EdgeServer(node, mail, { ...options, random: () => random.float() })
    await mail.ready()
    return { node, server, connections: new Set() }
  }
  const cluster = await net.createCluster(nodes, () => ({
    plugins: [store(), mailbox(), endpointState()] as const,
    broadcasts: false,
  }))
  /** The edge servers. An entry is `undefined` while its server is down. */
  const edges: (Edge | undefined)[] = await Promise.all(cluster.map(start))
  await net.until(() => cluster.every((node) => node.stores()[0]?.peers.length === nodes - 1), SETTLE_TIMEOUT_MS)
  const startedAt = net.now
  const now = (): number => net.now - startedAt
  const fates = new Map<string, TimedFate>()

  /** Opens a connection and passes it to `use`. The connection ends when the radio link drops or the server fails. */
  const connect = (user: User, use: (server: EdgeServer, signal: AbortSignal) => Promise<void>): Promise<void> =>
    new Promise((resolve, reject) => {
      const edge = [...edges.slice(user.home), ...edges].find((one) => one !== undefined)
      const remainingMs = user.radio.remainingMs(now())
      if (edge === undefined || remainingMs === 0) return reject(DISCONNECTED)
      const controller = new AbortController()
      const close = (): void => {
        cancel()
        edge.connections.delete(close)
        controller.abort(DISCONNECTED)
        reject(DISCONNECTED)
      }
      const cancel = net.setTimeout(close, remainingMs)
      edge.connections.add(close)
      use(edge.server, controller.signal).then(resolve, reject).finally(close)
    })
  const uplinkOf = (user: User): Uplink => {
    const transmit = (signal: AbortSignal): Promise<void> =>
      net.sleep(user.latencyMs).then(() => signal.throwIfAborted())
    const submit = async (chat: Chat, server: EdgeServer, signal: AbortSignal): Promise<void> => {
      await transmit(signal)
      const fate = fates.get(chat.id) as TimedFate
      fate.arrivedAt ??= now()
      await server.submit(chat)
      fate.acceptedAt ??= now()
      await transmit(signal)
    }
    const listen = async (onChat: (chat: Chat) => void, server: EdgeServer, signal: AbortSignal): Promise<void> => {
      const deliver = async (chat: Chat): Promise<void> => {
        await transmit(signal)
        const fate = fates.get(chat.id)
        if (fate !== undefined) fate.transmissions++
        onChat(chat)
        await transmit(signal)
      }
      await server.serve(user.name, deliver, signal)
      throw DISCONNECTED
    }
    return {
      submit: (chat) => connect(user, (server, signal) => submit(chat, server, signal)),
      listen: (onChat) => connect(user, (server, signal) => listen(onChat, server, signal)),
    }
  }

  const screen = {
    show({ id }: Chat): void {
      const fate = fates.get(id) as TimedFate
      fate.shown++
      fate.shownAt ??= now()
    },
    markUndelivered(id: string): void {
      ;(fates.get(id) as TimedFate).isReportedExpired = true
    },
  }
  const pause = (): Promise<void> => net.sleep(cycleMs * random.float(0.05, 0.15))
  const phones = new Map(users.map((user) => [user, new Phone(user.name, uplinkOf(user), pause)]))
  for (const [{ kind }, phone] of phones) if (kind !== 'absent') phone.turnOn(screen)
  for (const written of messages) {
    net.setTimeout(() => {
      const id = (phones.get(written.from) as Phone).send(written.to.name, 'Happy Diwali!')
      fates.set(id, { written, shown: 0, transmissions: 0, isReportedExpired: false })
    }, written.at)
  }

  await net.sleep(calmMs)
  for (let round = 0; round < crashes; round++) {
    await net.sleep(peakMs / crashes / 2)
    const i = random.int(nodes)
    const { node, server, connections } = edges[i] as Edge
    edges[i] = undefined
    net[round % 2 === 0 ? 'cutPower' : 'crash'](node)
    server.stop()
    for (const close of connections) close()
    await net.sleep(peakMs / crashes / 2)
    edges[i] = await start(await net.restart(node), i)
  }
  const isSettled = ({ arrivedAt, acceptedAt, shown, isReportedExpired }: TimedFate): boolean =>
    acceptedAt === undefined
      ? crashes === 0 && arrivedAt === undefined
      : crashes === 0 || shown > 0 || isReportedExpired
  const isDone = (): boolean => fates.size === messages.length && [...fates.values()].every(isSettled)
  await net.until(isDone, peakMs * 20 + ttlMs + cycleMs * 100 + SETTLE_TIMEOUT_MS, cycleMs / 10)
  for (const phone of phones.values()) phone.turnOff()
  for (const edge of edges) edge?.server.stop()
  return [...fates.values()]
}

/** All failed attempts share this error object. Creating a stack trace for each attempt would dominate the run time. */
const DISCONNECTED = new Error('the connection was lost')

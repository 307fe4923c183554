import { setTimeout as sleep } from 'node:timers/promises'
import { serveParent } from '../../support/forked-process.ts'
import { type Client, type ClientName, CLIENTS, type Payload } from './clients.ts'

/** A workload on a topic of its own. */
export interface Load {
  readonly topic: string
  readonly subscribers: number
  readonly perSecond: number
  readonly isText: boolean
  /** Whether each message carries its time of publication. That costs CPU time, so other loads do not. */
  readonly isTimed: boolean
}

/** A command for one of the processes. */
export type Command =
  | { readonly type: 'open'; readonly name: ClientName; readonly address: string | undefined }
  | { readonly type: 'subscribe'; readonly load: Load }
  | { readonly type: 'publish'; readonly load: Load; readonly messages: number }
  | { readonly type: 'status' }

/** The response to every command. */
export interface Status {
  readonly address: string
  /** The CPU time of the process, in microseconds. */
  readonly cpu: number
  readonly deliveries: number
  /** The latencies since the previous response, in milliseconds. */
  readonly latencies: readonly number[]
}

const PAYLOAD_BYTES = 100
const TEXT = '{"order":48151623,"state":"shipped","lines":[{"sku":"A-42","count":3}]}'.padEnd(PAYLOAD_BYTES)

let client: Client
let deliveries = 0
const latencies: number[] = []

serveParent<Command, Status>(async (command) => {
  if (command.type === 'open') client = await CLIENTS[command.name](command.address)
  else if (command.type === 'subscribe') await subscribe(command.load)
  else if (command.type === 'publish') await publish(command.load, command.messages)
  const { user, system } = process.cpuUsage()
  return { address: client.address, cpu: user + system, deliveries, latencies: latencies.splice(0) }
})

function subscribe({ topic, isText, isTimed }: Load): Promise<unknown> {
  return client.subscribe(topic, isText, (payload) => {
    if (isTimed) latencies.push(machineClock() - publishedAt(payload))
    if (payload.length === PAYLOAD_BYTES) deliveries++
  })
}

/** Publishes the messages that are due at each tick of a 1 ms timer, without waiting for earlier ones (open loop). */
async function publish({ topic, perSecond, isText, isTimed }: Load, messages: number): Promise<void> {
  const send = client.publisher(topic)
  const payload = isText ? TEXT : Buffer.from(TEXT)
  const began = performance.now()
  for (let sent = 0; sent < messages; ) {
    await sleep(Math.max(1, began + (1000 * sent) / perSecond - performance.now()))
    const due = Math.min(messages, ((performance.now() - began) * perSecond) / 1000)
    for (; sent < due; sent++) send(isTimed ? timedPayload() : payload)
  }
}

function timedPayload(): Buffer {
  const payload = Buffer.from(TEXT)
  payload.writeDoubleBE(machineClock())
  return payload
}

function publishedAt(payload: Payload): number {
  const { buffer, byteOffset } = payload as Uint8Array
  return new DataView(buffer, byteOffset).getFloat64(0)
}

/** Returns a time in milliseconds that is comparable between the processes of one machine. */
function machineClock(): number {
  return Number(process.hrtime.bigint()) / 1e6
}

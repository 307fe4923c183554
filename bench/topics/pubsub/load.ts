import { setTimeout as sleep } from 'node:timers/promises'

/** A publishing workload. */
export interface Load {
  readonly bytes: number
  readonly seconds: number
  /** Either a fixed rate, or full speed with a fixed number of messages in flight. */
  readonly pace: { readonly perSecond: number } | { readonly inFlight: number }
  /** How many messages are published together, and count as one for `pace`. Default: 1. */
  readonly burst?: number
  /** The node that publishes. Default: a random one for each message. */
  readonly publisher?: number
  /** A node to crash halfway through. It publishes nothing, and its deliveries are not counted. */
  readonly crashNode?: number
}

/** Calls `publish` once per message at the rate of the load, and resolves when every call has completed. */
export async function publishAll({ pace, seconds, burst }: Load, publishOne: () => Promise<void>): Promise<void> {
  const publish =
    burst === undefined ? publishOne : async () => void (await Promise.all(Array.from({ length: burst }, publishOne)))
  if ('perSecond' in pace) await atFixedRate(pace.perSecond, seconds, publish)
  else await atFullSpeed(pace.inFlight, seconds, publish)
}

/** Publishes at a fixed rate without waiting for earlier messages (open loop). */
async function atFixedRate(perSecond: number, seconds: number, publish: () => Promise<void>): Promise<void> {
  const began = performance.now()
  const all: Promise<void>[] = []
  for (let i = 0; i < perSecond * seconds; i++) {
    await sleep(began + (1000 * i) / perSecond - performance.now())
    all.push(publish())
  }
  await Promise.all(all)
}

/** Publishes the next message as soon as an earlier one completes (closed loop). */
async function atFullSpeed(inFlight: number, seconds: number, publish: () => Promise<void>): Promise<void> {
  const until = performance.now() + 1000 * seconds
  const publishLoop = async (): Promise<void> => {
    while (performance.now() < until) await publish()
  }
  await Promise.all(Array.from({ length: inFlight }, publishLoop))
}

/** Creates a payload of the given length: the message id followed by typical JSON text. */
export function createPayload(id: number, bytes: number): Buffer {
  const payload = Buffer.alloc(bytes, '{"order":48151623,"state":"shipped","lines":[{"sku":"A-42","count":3}]},')
  payload.writeUInt32LE(id, 0)
  return payload
}

/** Returns the message id of a payload. */
export function readId(payload: Uint8Array): number {
  return new DataView(payload.buffer, payload.byteOffset, 4).getUint32(0, true)
}

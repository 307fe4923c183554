import type { Simulation } from 'hearsay/unstable'

/** The network traffic during a period. The byte counts exclude IP and UDP headers. */
export interface Traffic {
  readonly ms: number
  readonly messages: number
  readonly bytes: number
}

/** Starts counting traffic. Returns a function that reports the traffic since then. */
export function countTraffic(sim: Simulation): () => Traffic {
  const messagesNow = (): number => sim.counters.datagramsSent + sim.counters.streamsOpened
  const before = { now: sim.now, messages: messagesNow(), bytes: sim.counters.bytes }
  return () => ({
    ms: sim.now - before.now,
    messages: messagesNow() - before.messages,
    bytes: sim.counters.bytes - before.bytes,
  })
}

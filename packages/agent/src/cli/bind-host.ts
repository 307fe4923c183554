const LOOPBACK_SEED = /^(?:127\.[\d.]+|localhost)(?::\d+)?$/

/** The port of a `bind` or a seed that names none. */
export const DEFAULT_GOSSIP_PORT = 7946

/** Returns the host to listen on, so that the seeds can answer: loopback if they all are, and otherwise every interface. */
export function bindHostFor(seeds: readonly string[]): string {
  if (seeds.every((seed) => LOOPBACK_SEED.test(seed))) return '127.0.0.1'
  if (seeds.every((seed) => seed.startsWith('[::1]'))) return '[::1]'
  return seeds.every((seed) => seed.startsWith('[')) ? '[::]' : '0.0.0.0'
}

/** Returns the address at which this machine reaches a `host:port` that it listens on. */
export function localAddress(bound: string): string {
  return bound.replace(/^0\.0\.0\.0:/, '127.0.0.1:').replace(/^\[::]:/, '[::1]:')
}

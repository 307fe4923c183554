import type { Scuttlebutt } from '../../protocols/scuttlebutt/scuttlebutt.ts'

/** Describes a difference between nodes that should have identical maps, or returns undefined if they agree. */
export function findDisagreement(layers: readonly Scuttlebutt[]): string | undefined {
  // Digests are cheaper to compare, and they reveal almost every difference.
  return findDifference(layers.map(digestOf)) ?? findDifference(layers.map(mapsOf))
}

function findDifference(states: readonly ReadonlyMap<number, string>[]): string | undefined {
  const [first, ...others] = states
  if (first === undefined) return undefined
  for (const other of others) {
    const peers = new Set([...first.keys(), ...other.keys()])
    const peer = [...peers].find((one) => first.get(one) !== other.get(one))
    if (peer !== undefined)
      return `participant ${peer} is ${first.get(peer)} on one node and ${other.get(peer)} on another`
  }
  return undefined
}

function digestOf(layer: Scuttlebutt): Map<number, string> {
  return new Map(layer.digest().map(({ peer, instance, version }) => [peer, `instance ${instance} up to ${version}`]))
}

function mapsOf(layer: Scuttlebutt): Map<number, string> {
  const lines = layer.participants.map((peer): readonly [number, string] => {
    const entries = layer.entries(peer).map((update) => `${update.key}@${update.version}=${update.value.join('.')}`)
    return [peer, entries.join(' ')]
  })
  return new Map(lines)
}

import type { PeerId } from 'hearsay/core'
import { describe, expect, it } from 'vitest'
import { HyParView } from '../../../hearsay/src/replication/overlay/protocol/hyparview/hyparview.ts'
import { HYPARVIEW_PROTOCOL } from '../../../hearsay/src/replication/overlay/protocol/hyparview/protocol.ts'
import { LayerCluster, type LayerClusterOptions } from './layer-cluster.ts'

/** Runs two overlay nodes, of which one joins the other. */
function joined(options: Partial<LayerClusterOptions> = {}): LayerCluster<HyParView> {
  const cluster = new LayerCluster({ seed: 1, nodes: 2, ...options }, (stack) =>
    stack.mount(HYPARVIEW_PROTOCOL, (env) => new HyParView(env, {})),
  ).start()
  cluster.layers[1]?.join(0 as PeerId)
  cluster.sim.run(100)
  return cluster
}

describe('LayerCluster', () => {
  it('exposes the layers of each node, and those of the new process after a restart', () => {
    const cluster = joined()
    const { sim, layers, createLayer } = cluster
    expect(layers.map(({ neighbors }) => neighbors)).toEqual([[1], [0]])
    sim.nodes[1]?.crash()
    expect(cluster.live).toEqual([0])
    sim.nodes[1]?.restart(createLayer)
    expect(layers[1]?.neighbors).toEqual([])
  })

  it('takes message sizes from the default, from the codec, or from a function that sees the protocol', () => {
    const bytes = (options: Partial<LayerClusterOptions>): number => joined(options).sim.counters.bytes
    expect(bytes({ sizes: 'real' })).toBeLessThan(bytes({}))
    expect(bytes({ sizes: 'real', sizeOf: (_, { id }) => (id === HYPARVIEW_PROTOCOL.id ? 100 : 0) })).toBe(
      2 * bytes({}),
    )
  })
})

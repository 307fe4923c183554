import { describe, expect, it } from 'vitest'
import { virtualNetwork } from '../../testing/index.ts'
import { catalog, type CatalogOptions, type ServiceInstance } from '../index.ts'

async function cluster(size: number, options: CatalogOptions = {}) {
  const net = virtualNetwork()
  const start = (name: string, join = name === 'n0' ? 'n1' : 'n0') =>
    net.createNode({ name, join, plugins: [catalog(options)] })
  const nodes = [await net.createNode({ name: 'n0', plugins: [catalog(options)] })]
  for (let i = 1; i < size; i++) nodes.push(await start(`n${i}`))
  await net.until(() => nodes.every((node) => node.catalog.view.nodes().length === size))
  type Node = (typeof nodes)[number]
  return { net, start, nodes, a: nodes[0] as Node, b: nodes[1] as Node, c: nodes[2] as Node }
}

function summary(instances: readonly ServiceInstance[]): string {
  return instances.map(({ node, id, status }) => `${node.name}/${id} ${status}`).join(', ')
}

/** Records everything that a watch yields. */
export function follow(watch: AsyncIterable<readonly ServiceInstance[]>): string[] {
  const seen: string[] = []
  void (async () => {
    for await (const instances of watch) seen.push(summary(instances))
  })()
  return seen
}

describe('the catalog', () => {
  it('shows a registration at once on its node, and on all others within a second', async () => {
    const { net, nodes, a } = await cluster(12)
    a.catalog.register({ name: 'Web', port: 80, tags: ['v1'], meta: { b: '2', a: '1' } })
    expect(await a.catalog.discover('web')).toMatchObject([{ id: 'Web', host: a.member('n0')?.host, port: 80 }])
    await net.advance(1000)
    for (const node of nodes) expect(await node.catalog.discover('web')).toMatchObject([{ meta: { a: '1', b: '2' } }])
    expect([a.catalog.deregister('Web'), a.catalog.deregister('Web')]).toEqual([true, false])
    await net.advance(1000)
    for (const node of nodes) expect([...node.catalog.view.services()]).toEqual([])
  })
})

import { parseAddress } from 'hearsay-common'
import { expect, it } from 'vitest'
import { virtualNetwork } from '../../testing/index.ts'

it("takes a worker on a seed's host for that seed, because a reload moves the workers to other ports", async () => {
  const net = virtualNetwork()
  const [worker, stopped] = [await net.createNode(), await net.createNode()]
  const { host, port } = parseAddress(worker.address)
  net.crash(stopped)
  const node = await net.createNode({ join: [`${host}:${port - 2}`, stopped.address] })
  node.on('warning', () => {})
  await net.settle(node.join([worker.address]))
  expect(await net.settle(node.diagnosis.seeds())).toMatchObject([{ isMember: true }, { isMember: false }])
})

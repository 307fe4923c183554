import { promisify } from 'node:util'
import * as grpc114 from '@grpc/grpc-js'
import * as grpc113 from 'grpc-js-1.13'
import { grpcResolver } from 'hearsay/grpc'
import { virtualNetwork } from 'hearsay/testing'
import { waitUntil } from '../support/wait-until.ts'
import { chooser } from './choose.ts'
import type { Parity, Step } from './parity.ts'

const PATH = '/test.Names/Get'
const toBytes = (text: string): Buffer => Buffer.from(text)
const ROUND_ROBIN = { loadBalancingConfig: [{ round_robin: {} }] }
const RETRY_POLICY = {
  maxAttempts: 2,
  initialBackoff: '0.001s',
  maxBackoff: '0.001s',
  backoffMultiplier: 1,
  retryableStatusCodes: ['ABORTED'],
}
const withConfig = (config: object): object => ({ 'grpc.service_config': JSON.stringify(config) })

/** The channel options that reach a resolver, with the number of servers that get calls. */
const OPTIONS: readonly (readonly [servers: number, ours: object, original?: object])[] = [
  [3, {}, withConfig(ROUND_ROBIN)],
  [1, withConfig({ loadBalancingConfig: [{ pick_first: {} }] })],
  [3, withConfig({ ...ROUND_ROBIN, methodConfig: [{ name: [{ service: 'test.Names' }], retryPolicy: RETRY_POLICY }] })],
  [1, { 'grpc.service_config_disable_resolution': 1 }],
]

async function serve(grpc: typeof grpc114, name: string): Promise<{ server: grpc114.Server; port: number }> {
  const server = new grpc.Server()
  const handler: grpc114.handleUnaryCall<string, string> = ({ request, metadata }, reply) => {
    const isRetry = metadata.get('grpc-previous-rpc-attempts').length > 0
    if (request === 'abort' && !isRetry) reply({ code: grpc.status.ABORTED, details: 'try again' })
    else reply(null, request === 'name' ? name : request)
  }
  server.register(PATH, handler, toBytes, String, 'unary')
  const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', grpc.ServerCredentials.createInsecure())
  return { server, port }
}

async function run(grpc: typeof grpc114, seed: number): Promise<Step[]> {
  const choose = chooser(seed)
  const servers = await Promise.all(['a', 'b', 'c'].map((name) => serve(grpc, name)))
  const addresses = servers.map(({ port }) => `127.0.0.1:${port}`)
  const net = virtualNetwork({ seed })
  const nodes = await net.createCluster(3, (i) => ({
    tags: { 'grpc.names': addresses[i] as string },
    plugins: i === 0 ? [grpcResolver(grpc)] : [],
  }))
  await net.advance(1000)
  const steps: Step[] = []
  for (const [expected, ours, original = ours] of OPTIONS) {
    const requests = Array.from({ length: 4 }, () => choose(['abort', 'echo', '']))
    const results: unknown[] = []
    for (const [target, options] of Object.entries({
      'hearsay:///names': ours,
      [`ipv4:${addresses.join()}`]: original,
    })) {
      const client = new grpc.Client(target, grpc.credentials.createInsecure(), options)
      const call = (request: string): Promise<unknown> =>
        new Promise((resolve) => {
          const limits = { deadline: Date.now() + 20_000 }
          client.makeUnaryRequest(PATH, toBytes, String, request, limits, (error, name) => resolve(error?.code ?? name))
        })
      const reached = new Set<unknown>()
      await waitUntil('calls reach the servers', async () => {
        for (let i = 0; i < 6; i++) reached.add(await call('name'))
        return reached.size >= expected
      })
      results.push([reached.size, await Promise.all(requests.map(call))])
      client.close()
    }
    steps.push({ operation: `${requests.join()} with ${JSON.stringify(ours)}`, ours: results[0], original: results[1] })
  }
  for (const { server } of servers) server.forceShutdown()
  await net.settle(Promise.all(nodes.map((node) => node.close())))
  return steps
}

export const parities: Parity[] = Object.entries({ '1.13': grpc113, '1.14': grpc114 }).map(([version, grpc]) => ({
  name: `grpc-js ${version} against its resolver for a list of addresses`,
  needsRedis: false,
  differences: ['Calls are balanced round robin by default, because pick_first would send them all to one member.'],
  run: (seed) => run(grpc as never, seed),
}))

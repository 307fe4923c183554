/** A new application process, which loads the published library or ioredis, and writes one key. */
import { serveParent } from '../support/forked-process.ts'

/** The URL of Redis, or the address of a seed. The response is whether the key was written. */
export type Command = string

// The build would replace a literal `import` of hearsay with its sources, which load more slowly than the package.
const load = (name: string): Promise<unknown> => import(name)

serveParent<Command, boolean>(async (address) => {
  if (address.startsWith('redis:')) {
    const { Redis } = await import('ioredis')
    return (await new Redis(address).set('first', 1)) === 'OK'
  }
  const { createNode } = (await load('hearsay')) as typeof import('hearsay')
  const { shardedMap } = (await load('hearsay/plugins')) as typeof import('hearsay/plugins')
  const node = await createNode({
    bind: '127.0.0.1:0',
    key: Buffer.alloc(32, 1),
    join: address,
    plugins: [shardedMap()],
  })
  return node.shardedMap('bench').set('first', 1)
})

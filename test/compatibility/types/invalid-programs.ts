/** Statements that must each fail to compile. `node` and `net` are in scope. */
export const INVALID_LINES: readonly string[] = [
  "await createNode({ nodeName: 'a' })",
  'await createNode({ name: 7 })',
  "await createNode({ profile: 'moon' })",
  "await createNode({ dialect: 'raft' })",
  "node.aggregate('load').set('0.7')",
  "node.aggregate('load').latest.mean",
  "await createNode({ partition: { policy: 'serve' } })",
  "await createNode({ partition: { expected: 5, policy: 'panic' } })",
  'node.partition.mayWrite',
  'await createNode({ tags: { shard: 1 } })',
  'await createNode({ swim: { probeInterval: 1 } })',
  "node.on('joined', () => {})",
  "node.on('join', (member: string) => {})",
  "node.on('event', (event) => event.data)",
  "node.on('event', (event) => event.payload.toUpperCase())",
  "node.once('nothing', () => {})",
  "node.emit('join', 'a')",
  'node.members().push(node.members()[0]!)',
  "node.member('a')!.status = 'failed'",
  "node.member('a').name",
  "node.sendEvent('a', { json: true })",
  'node.setTags({ shard: 1 })',
  'node.stats().health = 0',
  "node.name = 'b'",
  'for await (const event of node.events()) event.member',
  "for await (const event of node.events()) if (event.type === 'gap') event.member",
  "for await (const event of node.events()) if (event.type === 'joined') break",
  "node.events({ types: ['joined'] })",
  "const code: HearsayErrorCode = 'ERR_NOTHING'",
  "new HearsayError('ERR_NOTHING', '')",
  "await net.createNode({ bind: '127.0.0.1:0' })",
  "await net.createNode({ advertise: '10.0.0.1:7946' })",
  "await node.rumor.publish('a')",
  "(await createNode({ plugins: [rumor()] })).gossipsub.subscribe('a')",
  'await createNode({ plugins: [rumor] })',
  "virtualNetwork({ latency: 'slow' })",
  'const disposable: Disposable = node',
  "const { joined } = node.join('a')",
  "node.crdt('stock', Date)",
  "await node.store('inventory', { policy: 'panic' })",
  "await (await node.store('inventory')).set('apples', { stock: 3 })",
  "(await node.store('inventory')).get('apples').text",
  "node.crdt('stock', BoundedCounter).value.take('2')",
  "node.crdt('likes', GCounter).take(2)",
  "node.crdt('stock', BoundedCounter).value = 5",
]

/** Statements that must compile. They show that the invalid ones do not fail for an unrelated reason. */
export const VALID_LINES: readonly string[] = [
  "await createNode({ name: 'a', join: ['b'], tags: { shard: '1' }, swim: { probeIntervalMs: 1 } })",
  "node.on('join', (member) => member.name.toUpperCase())",
  "node.on('event', (event) => event.payload.byteLength)",
  "node.aggregate('load').set(() => process.memoryUsage().rss)",
  "node.aggregate('load').latest?.mean.value.toFixed(1)",
  'await createNode({ partition: { expected: 5, policy: ({ missing }) => missing.length < 2 } })',
  'if (node.partition?.mayWrite === false) throw new Error()',
  "node.sendEvent('a', new Uint8Array(1), { coalesce: true })",
  "for await (const event of node.events()) if (event.type === 'join') event.member.name",
  "const code: HearsayErrorCode = 'ERR_CLOSED'",
  "await net.createNode({ name: 'v', join: 'a', label: 'x' })",
  "await (await createNode({ plugins: [rumor()] })).rumor.publish('a')",
  'const disposable: AsyncDisposable = node',
  "node.crdt('stock', BoundedCounter).value.take(2)",
  "node.crdt('stock', BoundedCounter).take(2, { timeoutMs: 1000 })",
  "await (await node.store('inventory', { conflicts: { 'carts/': 'all' } })).set('apples', '3', { ttlMs: 1000 })",
  "(await node.store('inventory')).get('apples')?.text.toUpperCase()",
]

/** The code that precedes the statements. */
export const PRELUDE: readonly string[] = [
  "import { BoundedCounter, createNode, GCounter, HearsayError, type HearsayErrorCode } from 'hearsay'",
  "import { rumor } from 'hearsay-extras'",
  "import { virtualNetwork } from 'hearsay/testing'",
  'const node = await createNode()',
  'const net = virtualNetwork()',
  'void [BoundedCounter, GCounter, HearsayError, net, rumor]',
]

/** Returns a module with each statement in its own block. */
export function programOf(lines: readonly string[]): string {
  return [...PRELUDE, ...lines.map((line) => `{ ${line} }`), 'export {}'].join('\n')
}

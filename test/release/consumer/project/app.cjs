// Exercises the installed library on real sockets and in virtual time. The loaders pass the modules in.
const assert = require('node:assert/strict')
const { once } = require('node:events')
const { runInNewContext } = require('node:vm')

exports.exercise = async function exercise({ createNode, LwwMap }, { virtualNetwork }, { crdt }) {
  const a = await createNode({ name: 'a', bind: '127.0.0.1:0', plugins: [crdt()] })
  const b = await createNode({ name: 'b', bind: '127.0.0.1:0', join: a.address, plugins: [crdt()] })
  try {
    await b.ready()
    const [publisher, subscriber] = [a.topic('orders'), b.topic('orders')]
    await Promise.all([publisher.ready(), subscriber.ready()])
    const received = once(subscriber, 'message')
    await publisher.publish(Buffer.from('order 42'))
    assert.equal(Buffer.from((await received)[0].payload).toString(), 'order 42')

    const flags = a.crdt('flags', LwwMap).value
    flags.set('beta', runInNewContext('({ on: true })'))
    assert.equal(flags.get('beta').on, true)
  } finally {
    await Promise.all([a.close(), b.close()])
  }

  const net = virtualNetwork({ seed: 1 })
  const first = await net.createNode({ name: 'a' })
  await net.createNode({ name: 'b', join: 'a' })
  await net.until(() => first.members().length === 2)
  assert.ok(first.stats().packetsSent + first.stats().bytesSent > 0)
  await assert.rejects(net.until(() => false, 100))
}

import { randomBytes } from 'node:crypto'
import { expect, it, onTestFinished, vi } from 'vitest'
import { createNode } from '../index.ts'
import { shardedMap } from '../plugins.ts'
import { SocketHost } from './socket-host.ts'

it.for([true, false])('frees no buffer that a value still uses, with encryption: %s', async (isEncrypted) => {
  const options = { bind: '127.0.0.1:0', key: isEncrypted ? randomBytes(32) : undefined }
  await using a = await createNode({ ...options, plugins: [shardedMap()] })
  await using b = await createNode({ ...options, join: a.address, plugins: [shardedMap()] })
  const maps = [a, b].map((node) => node.shardedMap('m', { codec: 'bytes' }))
  await Promise.all(maps.map((map) => map.ready()))
  const free = Reflect.get(SocketHost.prototype, 'free')
  let freedBytes = 0
  const spy = vi.spyOn(SocketHost.prototype, 'free').mockImplementation(function (this: SocketHost, bytes) {
    const { length } = bytes
    free.call(this, bytes)
    freedBytes += length - bytes.length
  })
  onTestFinished(() => spy.mockRestore())

  const values = Array.from({ length: 60 }, (_, i) => randomBytes(Math.round(10 * 1.21 ** i)))
  for (const [i, value] of values.entries()) await maps[i % 2]?.set(`alone ${i}`, value)
  await Promise.all(values.map(async (value, i) => maps[i % 2]?.set(`together ${i}`, value)))
  for (const map of maps)
    for (const prefix of ['alone', 'together']) {
      const found = await map.getMany(values.map((_, i) => `${prefix} ${i}`))
      expect(values.filter((value, i) => !value.equals(found[i] as Uint8Array))).toHaveLength(0)
    }
  const writtenBytes = 2 * values.reduce((sum, { length }) => sum + length, 0)
  if (isEncrypted) expect(freedBytes).toBeGreaterThan(writtenBytes)
})

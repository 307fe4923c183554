import { EventEmitter, once } from 'node:events'
import { setInterval } from 'node:timers/promises'
import { createNode } from 'hearsay'
import { singleton } from 'hearsay/plugins'

const reports = new EventEmitter<{ sent: [by: string] }>()

async function start(name: string, join: string[]) {
  const node = await createNode({ name, bind: '127.0.0.1:0', join, plugins: [singleton()] })
  node.singleton('reports', async ({ signal }) => {
    for await (const _ of setInterval(100, undefined, { signal })) reports.emit('sent', name)
  })
  await node.ready()
  return node
}

async function showNextReport(): Promise<void> {
  const [by] = await once(reports, 'sent')
  console.log(`${by} sends the reports`)
}

const first = await start('first', [])
await showNextReport()
await using second = await start('second', [first.address])
console.log(`${second.name} has joined`)
await showNextReport()
await first.close() // without leave(), as in a crash
console.log(`${first.name} has crashed`)
await showNextReport()

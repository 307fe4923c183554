import { createNode } from 'hearsay'
import { ring } from 'hearsay/plugins'

const PAGES = Array.from({ length: 50 }, (_, i) => `/page/${i}`)

// The gateway only sends requests.
await using gateway = await createNode({ name: 'gateway', bind: '127.0.0.1:0', plugins: [ring()] })
const views = gateway.ring<number, number>('views', { weight: 0 })

async function startWorker(name: string) {
  const node = await createNode({ name, bind: '127.0.0.1:0', join: gateway.address, plugins: [ring()] })
  const state = new Map<string, number>()
  const handle = (page: string, amount: number) => state.set(page, (state.get(page) ?? 0) + amount).get(page)
  await node.ring('views', { state, handle }).ready()
  return node
}

const oldWorkers = [await startWorker('v1-a'), await startWorker('v1-b')]
const deployed = new AbortController()
let sent = 0
const traffic = PAGES.map(async (page) => {
  for (; !deployed.signal.aborted; sent++) await views.request(page, 1)
})

const newWorkers = []
for (const worker of oldWorkers) {
  const replacement = await startWorker(worker.name.replace('v1', 'v2'))
  newWorkers.push(replacement)
  await worker.leave()
  console.log(`${replacement.name} has replaced ${worker.name}`)
}
deployed.abort()
await Promise.all(traffic)

const counts = await Promise.all(PAGES.map((page) => views.request(page, 0)))
console.log(`views lost: ${sent - counts.reduce((sum, count) => sum + count)}`)
await Promise.all(newWorkers.map((worker) => worker.close()))

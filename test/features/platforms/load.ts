import { setTimeout as sleep } from 'node:timers/promises'
import { inspect } from 'node:util'
import { io } from 'socket.io-client'
import { waitUntil } from '../../support/wait-until.ts'

/** Runs the replicas of the reference application. */
export interface Platform {
  readonly replicas: number
  /** What went wrong so far. */
  readonly problems: string[]
  /** The output of all replicas. */
  readonly logLines: readonly string[]
  start(): Promise<void>
  /** Replaces every replica. */
  deploy(): Promise<void>
  /** Calls `send` with the address that the load balancer chooses. */
  route<T>(send: (url: string) => Promise<T>): Promise<T>
}

const CLIENTS = 4
const CUSTOMERS_PER_CLIENT = 8

/** Deploys while clients fill carts, and adds what fails to `platform.problems`. Returns the number of requests. */
export async function deployUnderLoad(platform: Platform): Promise<number> {
  const { problems } = platform
  const call = (path: string, init: RequestInit = {}): Promise<string> =>
    platform.route(async (url) => {
      const response = await fetch(url + path, { ...init, signal: AbortSignal.timeout(40_000) })
      const text = await response.text()
      if (!response.ok) throw new Error(`${response.status} ${text}`)
      return text
    })
  const waitForMembers = (): Promise<number> =>
    waitUntil(
      'the replicas form one cluster',
      async () => {
        const all = await Promise.all(Array.from({ length: platform.replicas }, () => call('/metrics')))
        return all.every(
          (text) => Number(/^hearsay_members\{state="alive".* (\d+)$/m.exec(text)?.[1]) === platform.replicas,
        )
      },
      { everyMs: 250 },
    )

  const carts = new Map<string, number>()
  let requests = 0
  const addTea = async (customer: string): Promise<void> => {
    requests++
    try {
      const { tea } = JSON.parse(await call(`/carts/${customer}/tea`, { method: 'POST' })) as { tea: number }
      const expected = (carts.get(customer) ?? 0) + 1
      if (tea !== expected) problems.push(`lost state: ${customer} has ${tea} instead of ${expected}`)
      carts.set(customer, tea)
    } catch (error) {
      problems.push(`failed request: ${inspect((error as Error).cause ?? error).slice(0, 300)}`)
    }
  }
  /** Connects a device, and waits until it sees a change of its cart. It stays connected until its server stops. */
  const connectDevice = async (): Promise<void> => {
    const options = { transports: ['websocket'], auth: { customer: 'device' }, reconnection: false, forceNew: true }
    let isNotified = false
    await platform.route(async (url) => io(url, options).on('cart', () => (isNotified = true)))
    await waitUntil('socket.io reports a change', () => addTea('device').then(() => isNotified), { everyMs: 100 })
  }

  await platform.start()
  await waitForMembers()
  await call('/admin/flags/deals', { method: 'PUT', body: 'true', headers: { 'content-type': 'application/json' } })
  await connectDevice()
  const done = new AbortController()
  const clients = Array.from({ length: CLIENTS }, async (_, client) => {
    for (let i = 0; !done.signal.aborted; i++) {
      await addTea(`customer-${client}-${i % CUSTOMERS_PER_CLIENT}`)
      await sleep(50)
    }
  })
  await waitUntil('every cart has state', () => carts.size > CLIENTS * CUSTOMERS_PER_CLIENT, {
    seen: () => problems[0],
  })
  await platform.deploy()
  await waitForMembers()
  done.abort()
  await Promise.all(clients)

  for (const customer of carts.keys()) await addTea(customer)
  await connectDevice()
  if (!(await call('/products')).includes('"deal"')) problems.push('lost state: the flag or the deal')
  await checkSchedule(platform)
  return requests
}

/** The job runs every second. */
async function checkSchedule(platform: Platform): Promise<void> {
  const runs = (): number[] =>
    platform.logLines
      .flatMap((line) => /"scheduledAt":"(.*?)"/.exec(line)?.slice(1) ?? [])
      .map((time) => Date.parse(time))
      .toSorted((a, b) => a - b)
  const now = Date.now()
  await waitUntil('the job runs after the deploy', () => runs().some((time) => time > now), { everyMs: 250 })
  for (const [i, time] of runs().entries()) {
    const gapMs = time - (runs()[i - 1] ?? time - 1000)
    if (gapMs !== 1000) platform.problems.push(`the job ran ${gapMs} ms after its previous run`)
  }
}

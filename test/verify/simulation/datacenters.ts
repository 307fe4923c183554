import { virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { collect, createDatacenters, type VirtualDatacenter } from '../../features/federation/virtual-datacenters.ts'
import type { Check } from '../check.ts'

const PLANS = {
  small: { datacenters: 4, services: 20, rounds: 2 },
  full: { datacenters: 50, services: 100, rounds: 3 },
}
const TARGETS_MS = { replicated: 3000, 'on-demand': 30_000 }
/** One in this many services is replicated. */
const REPLICATED_EVERY = 10

/** Federation at scale, in virtual time. Each datacenter has two gateways, and a member that is not one. */
export const check: Check = {
  name: 'datacenters',
  title: 'a change is visible in 50 datacenters within 30 s, and within 3 s if the service is replicated',
  async run(size, report) {
    const plan = PLANS[size]
    const names = Array.from({ length: plan.datacenters }, (_, i) => `dc${i}`)
    // Datacenters on a circle around the globe, with round trips from 10 to 300 ms.
    const regionLatencyMs = (from: string, to: string): number => {
      const turns = Math.abs(names.indexOf(from) - names.indexOf(to)) / names.length
      return 5 + 290 * Math.min(turns, 1 - turns)
    }
    const net = virtualNetwork({ regionLatencyMs, loss: 0.005 })
    const datacenters = Object.values(await createDatacenters(net, Object.fromEntries(names.map((name) => [name, 2]))))
    for (const { member } of datacenters) {
      for (let i = 0; i < plan.services; i++)
        member.catalog.register({ name: `service-${i}`, port: 8080, replicate: i % REPLICATED_EVERY === 0 })
    }
    const imports = datacenters.map(({ member }) => collect(member.federation.imports()))
    const isComplete = (): boolean =>
      imports.every((seen) => {
        seen.splice(0, seen.length - 1)
        const complete = seen[0]?.filter(({ services }) => services?.size === plan.services / REPLICATED_EVERY)
        return complete?.length === names.length - 1
      })
    report.figure(
      'all replicated services were everywhere after',
      (await net.until(isComplete, 60_000, 100)) / 1000,
      's',
    )

    for (const [kind, targetMs] of Object.entries(TARGETS_MS)) {
      const [name, replicate] = kind === 'replicated' ? ['service-0', true] : ['service-1', false]
      let slowestMs = 0
      for (let round = 0; round < plan.rounds; round++) {
        const origin = datacenters[(7 * round) % names.length] as VirtualDatacenter
        const iterators = datacenters.map(({ member }) => member.federation.watch(name, { datacenter: origin.name }))
        const watches = iterators.map(collect)
        await net.until(() => watches.every((seen) => seen.length > 0), 60_000, 10)
        await net.advance(500 + 137 * round)
        const port = 9000 + round
        origin.member.catalog.register({ name, port, replicate })
        const isVisible = (): boolean => watches.every((seen) => seen.at(-1)?.instances[0]?.port === port)
        slowestMs = Math.max(slowestMs, await net.until(isVisible, 60_000, 5))
        for (const iterator of iterators) await iterator.return?.()
      }
      report.figure(`${kind}: the slowest of ${plan.rounds} changes was visible everywhere after`, slowestMs, 'ms')
      report.expect(slowestMs <= targetMs, `a change of a ${kind} service took ${slowestMs} ms`)
    }
  },
}

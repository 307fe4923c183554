import { beforeAll, describe, expect, it } from 'vitest'
import { virtualNetwork } from 'hearsay/testing'
import { failuresOf, runStudy, type StudyRun } from '../run-study.ts'
import { expose, lanOptions, LoadBalancer } from './app.ts'
import { study } from './study.ts'

const options = { size: 'small', data: process.env['HEARSAY_DATA'] } as const

function value({ measurements }: StudyRun, name: string): number {
  return measurements[name]?.value ?? Number.NaN
}

describe('the consul study', () => {
  let run: StudyRun
  beforeAll(async () => {
    run = await runStudy(study, options)
  })

  it('keeps its guarantees, with a client that had to fail over', () => {
    expect(failuresOf(run)).toEqual([])
    expect(value(run, 'affected-clients')).toBeGreaterThan(0)
  })

  it('finds the observers that the baseline misses, and the instances that it never removes', () => {
    expect(value(run, 'sketch-missed-observations')).toBe(4)
    expect(value(run, 'sketch-stale-listings')).toBeGreaterThan(0)
  })

  it('reacts sooner with shorter intervals', async () => {
    const parameters = { checkIntervalMs: 200, probeIntervalMs: 200, expireAfterMs: 4000 }
    const faster = await runStudy(study, { ...options, parameters })
    for (const name of ['service-removed-max-s', 'host-removed-max-s', 'pool-removed-max-s', 'failover-s'])
      expect(value(faster, name), name).toBeLessThan(value(run, name) / 2)
  })
})

describe('expose', () => {
  it('lists an instance only between its first passing check and the third failure, which may be a timeout', async () => {
    const net = virtualNetwork()
    const node = await net.createNode(lanOptions('dc1'))
    const balancer = new LoadBalancer(node, 'orders', { failover: 0 })
    let check = (): Promise<void> => Promise.reject(new Error('starting'))
    const stop = expose(node, net, { name: 'orders', intervalMs: 1000, check: () => check() })
    const isListedAfter = (ms: number): Promise<boolean> => net.advance(ms).then(() => balancer.pick() !== undefined)
    expect(await isListedAfter(500)).toBe(false)
    check = () => Promise.resolve()
    expect(await isListedAfter(1000)).toBe(true)
    check = () => new Promise(() => {})
    expect([await isListedAfter(3000), await isListedAfter(1000)]).toEqual([true, false])
    stop()
    await net.advance(2000)
    expect(node.catalog.view.instances('orders')).toEqual([])
  })
})

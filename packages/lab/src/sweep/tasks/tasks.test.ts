import { describe, expect, it } from 'vitest'
import { findTask, tasks } from './index.ts'
import { measure, validateValue, type Results } from './task.ts'

function run(name: string, parameters: Record<string, number>, seed: number): Results {
  const task = findTask(name)
  if (task === undefined) throw new Error(`no task ${name}`)
  return measure(task, parameters, seed)
}

describe('every task', () => {
  for (const task of tasks) {
    it(`is deterministic per seed and returns its declared results: ${task.name}`, () => {
      const first = measure(task, { nodes: 6 }, 7)
      expect(measure(task, { nodes: 6 }, 7)).toEqual(first)
      expect(measure(task, { nodes: 6 }, 8)).not.toEqual(first)
      expect(Object.keys(first)).toEqual(Object.keys(task.results))
    })

    it(`has valid defaults: ${task.name}`, () => {
      const refused = Object.values(task.parameters).filter((spec) => validateValue(spec.default, spec) !== undefined)
      expect(refused).toEqual([])
    })
  }
})

describe('the swim-detection task', () => {
  it('sees every survivor detect the crash, with no false positives', () => {
    const results = run('swim-detection', { nodes: 12 }, 1)
    expect(results).toMatchObject({ detectedBy: 11, falsePositives: 0 })
    expect(results['fullMs']).toBeGreaterThanOrEqual(results['firstMs'] as number)
  })

  it('takes longer for a host failure, and longer still with a higher suspicion timeout', () => {
    const [refused, silent, lenient] = [{}, { silent: 1 }, { silent: 1, suspicionMult: 8 }].map((parameters) => {
      const times = [1, 2, 3].map((seed) => run('swim-detection', { nodes: 12, ...parameters }, seed)['fullMs'] ?? 1e9)
      return times.reduce((sum, ms) => sum + ms, 0)
    }) as [number, number, number]
    expect(refused).toBeLessThan(silent)
    expect(silent).toBeLessThan(lenient)
  })

  it('returns null if the observation ends before detection', () => {
    expect(run('swim-detection', { watchMs: 10 }, 1)).toMatchObject({ firstMs: null, fullMs: null, detectedBy: 0 })
  })

  it('measures more traffic with a shorter probe interval', () => {
    const [slow, fast] = [1000, 250].map((probeIntervalMs) =>
      Number(run('swim-detection', { probeIntervalMs }, 1)['messagesPerNodeSecond']),
    ) as [number, number]
    expect(fast).toBeGreaterThan(2 * slow)
  })
})

describe('the spread task', () => {
  it('reaches half of the nodes first, then all', () => {
    const results = run('spread', { nodes: 20 }, 1)
    expect(results['reached']).toBe(20)
    expect(results['halfMs']).toBeLessThan(results['allMs'] as number)
    expect(results['copies']).toBeGreaterThanOrEqual(19)
  })

  it('takes longer with a higher latency', () => {
    const [near, far] = [1, 100].map((latencyMs) => Number(run('spread', { nodes: 20, latencyMs }, 1)['allMs']))
    expect(near).toBeLessThan(far as number)
  })
})

describe('a measurement', () => {
  it('is rejected if it is not a finite number', () => {
    const broken = { name: 'b', description: '', parameters: {}, results: { x: '' }, run: () => ({ x: Number.NaN }) }
    expect(() => measure(broken, {}, 1)).toThrow('b gave x = NaN')
  })
})

describe('the value of a parameter', () => {
  it('must be in range, and an integer where required', () => {
    const spec = { default: 3, min: 1, max: 5, integer: true, description: '' }
    expect(validateValue(5, spec)).toBeUndefined()
    for (const value of [0, 6, 2.5, Number.NaN])
      expect(validateValue(value, spec)).toContain('whole number from 1 to 5')
    expect(validateValue(2.5, { ...spec, integer: false })).toBeUndefined()
  })
})

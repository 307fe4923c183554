import { describe, expect, it } from 'vitest'
import { failuresOf, runStudy } from './run-study.ts'
import type { Study, StudyClaim, StudyContext } from './study.ts'

const claim = (id: string, rest: Partial<StudyClaim>): StudyClaim => ({
  id,
  text: id,
  measure: 'x',
  provenance: 'guarantee',
  band: { max: 10 },
  ...rest,
})

function studyOf(measure: (context: StudyContext) => Promise<number>, claims: StudyClaim[] = []): Study {
  return {
    name: 'example',
    title: '',
    question: '',
    seconds: 1,
    parameters: { nodes: { default: 20, min: 2, max: 1e9, integer: true, description: '' } },
    sizes: { small: { nodes: 3 }, real: { nodes: 3 }, full: { nodes: 5 } },
    claims,
    memoryBytes: ({ nodes = 0 }) => (nodes <= 5000 ? 0 : 2 ** 50),
    run: async (context) => ({ summary: [], figures: [], measurements: { x: await measure(context) } }),
  }
}

const countsNodes = (claims?: StudyClaim[]): Study =>
  studyOf(({ parameters }) => Promise.resolve(parameters['nodes'] ?? 0), claims)

describe('running a study', () => {
  it('judges guarantees at every size, other claims only at the default size, and unsourced figures never', async () => {
    const study = countsNodes([
      claim('g', {}),
      claim('p', { provenance: 'pilot' }),
      claim('u', { provenance: 'unsourced' }),
    ])
    expect(failuresOf(await runStudy(study))).toEqual(['g: g (measured 20)', 'p: p (measured 20)'])
    expect(failuresOf(await runStudy(study, { parameters: { nodes: 30 } }))).toEqual(['g: g (measured 30)'])
    expect(failuresOf(await runStudy(study, { size: 'small' }))).toEqual([])
  })

  it('compares with an unsourced figure only at the default and full sizes', async () => {
    const study = countsNodes([claim('u', { provenance: 'unsourced' })])
    const verdicts = []
    for (const size of ['default', 'full', 'small', 'real'] as const)
      verdicts.push((await runStudy(study, { size })).claims[0]?.verdict)
    expect(verdicts).toEqual(['missed', 'met', 'not comparable', 'not comparable'])
  })

  it('takes the unit of a claim from the name of its measurement', async () => {
    const measurements = { 'delay-s': 1, 'sent-bytes-per-s': 1, 'in-2-s-share': 1, 'lost-writes': 1 }
    const claims = Object.keys(measurements).map((measure) => claim(measure, { measure }))
    const run = await runStudy({
      ...countsNodes(claims),
      run: () => Promise.resolve({ summary: [], figures: [], measurements }),
    })
    expect(run.claims.map((evaluated) => evaluated.claim.unit)).toEqual(['s', 'B/s', 'fraction', undefined])
  })

  it('skips a claim only if the run lacks what the claim needs', async () => {
    const study = countsNodes([claim('d', { measure: 'y', needs: 'real data' })])
    expect((await runStudy(study)).notMeasured).toEqual(['d'])
    await expect(runStudy(study, { data: '.' })).rejects.toThrow('missing measurement "y"')
  })

  it.each([
    [{ parameters: { node: 3 } }, 'example has no parameter "node"; its parameters are nodes'],
    [{ parameters: { nodes: 2.5 } }, 'nodes is 2.5, but must be an integer from 2 to 1000000000'],
    [{ parameters: { nodes: 1e6 } }, /MiB are available: 5000 nodes would fit/],
    [{ parameters: { nodes: 100 }, size: 'real' }, 'nodes must be at most 64'],
  ] as const)('refuses %o', async (options, message) => {
    await expect(runStudy(countsNodes(), options)).rejects.toThrow(message)
  })

  it('lets virtual time pass while a scenario waits or skips', async () => {
    const study = studyOf(({ withNetwork }) =>
      withNetwork({}, async (net) => {
        await net.createCluster(2)
        await net.sleep(1500)
        await net.fastForward(3_600_000)
        expect(await net.until(() => false, 100)).toBeUndefined()
        return net.now
      }),
    )
    expect((await runStudy(study)).measurements['x']?.value).toBe(3_601_600)
  })

  it('can be cancelled in the middle of a scenario', async () => {
    const cancel = new AbortController()
    const study = studyOf(({ withNetwork }) =>
      withNetwork({}, (net) => {
        net.setTimeout(() => cancel.abort(new Error('cancelled')), 5000)
        return new Promise(() => {})
      }),
    )
    await expect(runStudy(study, { signal: cancel.signal })).rejects.toThrow('cancelled')
  })
})

import { type CampaignPlan, type CampaignResult, runCampaign } from '../../fuzz/structure/campaign.ts'
import { runInChild } from '../../support/run-in-child.ts'
import type { Check, Report } from '../check.ts'

/** Forged membership can cut the fuzzer off, and forged frames close its connection, so each has its own cluster. */
const TYPES = {
  protocols: '^(?!swim\\.|serf\\.|transport\\.)',
  membership: '^(swim|serf)\\.',
  transport: '^transport\\.',
}

const PLANS: Readonly<Record<'small' | 'full', Readonly<Record<string, CampaignPlan>>>> = {
  small: { sample: { types: '', seed: 1, network: 'virtual', liveRounds: 2, valuesPerField: 1 } },
  full: {
    protocols: { types: TYPES.protocols, seed: 1, network: 'virtual', liveRounds: 60 },
    membership: { types: TYPES.membership, seed: 1, network: 'virtual', liveRounds: 30 },
    transport: { types: TYPES.transport, seed: 1, network: 'virtual', liveRounds: 5 },
    'real sockets': { types: '', seed: 2, network: 'sockets', liveRounds: 10, valuesPerField: 2 },
  },
}

/** Strict mode has protocols and signed fields of its own. Variants of push-pulls and frames would not get signed. */
const STRICT_PLAN: CampaignPlan = {
  types: '^(?!transport\\.|swim\\.pushPull)',
  seed: 3,
  network: 'virtual',
  liveRounds: 5,
  valuesPerField: 2,
  isStrict: true,
}

/** Lower bounds that show that the fuzzer still finds the fields, including those inside byte strings. */
const MIN_FIELDS = 2000
const MIN_NESTED_FIELDS = 1000
const MIB = 2 ** 20
/** The fuzzer's own list of inputs, and the data that the application adds, are part of these figures. */
const MAX_PEAK_BYTES = 128 * MIB
const MAX_RETAINED_BYTES = 48 * MIB

/** No value in any numeric field crashes a node, fills its memory or does lasting damage. */
export const check: Check = {
  name: 'fuzz-structure',
  title: 'a member sends boundary values in every numeric field of every message; the cluster recovers fully',
  smallTimeoutMs: 600_000, // it computes for minutes, and shares the cores with several other tests
  async run(size, report, signal) {
    const progress = (text: string): void => report.progress(text)
    const virtual: CampaignResult[] = []
    const inChild = (plan: CampaignPlan): Promise<CampaignResult> =>
      runInChild('test/fuzz/structure/campaign-process.js', plan, { progress, signal })
    const strict = size === 'full' ? inChild(STRICT_PLAN) : undefined // alongside the first campaign
    strict?.catch(() => {}) // it is awaited below
    for (const [name, plan] of Object.entries(PLANS[size])) {
      progress(name)
      const result = size === 'full' ? await inChild(plan) : await runCampaign(plan, progress)
      reportCampaign(report, name, result, size === 'full')
      if (plan.network === 'virtual') virtual.push(result)
    }
    const fields = virtual.flatMap((result) => Object.values(result.fields)).reduce((sum, count) => sum + count, 0)
    const nested = virtual.reduce((sum, { nestedFields }) => sum + nestedFields, 0)
    report.expect(fields >= MIN_FIELDS, `only ${fields} numeric fields were found`)
    report.expect(nested >= MIN_NESTED_FIELDS, `only ${nested} nested fields were found`)
    if (strict === undefined) return
    reportCampaign(report, 'strict mode', await strict, true)
    const planted = await runCampaign(
      {
        types: '^planted',
        seed: 1,
        network: 'virtual',
        liveRounds: 1,
        hasPlantedBugs: true,
      },
      progress,
    )
    for (const symptom of ['a planted bug', 'idle traffic rose'])
      report.expect(planted.problems.join().includes(symptom), `the planted bugs did not cause "${symptom}"`)
  },
}

function reportCampaign(report: Report, name: string, result: CampaignResult, isMemoryMeasured: boolean): void {
  const counts = Object.values(result.fields)
  const figure = (label: string, value: number, unit = ''): void => report.figure(`${name}: ${label}`, value, unit)
  figure('types of message', counts.length, `(${result.invented.length} derived from their codecs)`)
  figure(
    'numeric fields',
    counts.reduce((sum, count) => sum + count, 0),
    `(${result.nestedFields} nested)`,
  )
  figure('inputs', result.inputs, `and ${result.liveInputs} ahead of real messages`)
  figure('idle packets per node and second', result.idleAfter, `(${result.idleBefore} before)`)
  report.expect(result.problems.length === 0, `${name}: ${result.problems.join('\n')}`)
  if (!isMemoryMeasured) return
  figure('peak memory', result.peakBytes / MIB, 'MiB')
  figure('retained memory', result.retainedBytes / MIB, 'MiB')
  report.expect(result.peakBytes < MAX_PEAK_BYTES, `${name}: memory grew by ${result.peakBytes} bytes`)
  report.expect(result.retainedBytes < MAX_RETAINED_BYTES, `${name}: ${result.retainedBytes} bytes were retained`)
}

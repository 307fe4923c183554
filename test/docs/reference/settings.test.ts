import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { aggregationOptions } from '../../../packages/hearsay/src/features/aggregate/protocol/options.ts'
import { PARTITION_DEFAULTS } from '../../../packages/hearsay/src/features/partition/protocol/options.ts'
import { REPUTATION_DEFAULTS } from '../../../packages/hearsay/src/features/reputation/protocol/options.ts'
import { storeOptions } from '../../../packages/hearsay/src/features/store/protocol/replica/options.ts'
import { RETENTION_DEFAULTS } from '../../../packages/hearsay/src/features/topics/protocol/options.ts'
import {
  ACCRUAL_DEFAULTS,
  adaptiveSettings,
} from '../../../packages/hearsay/src/membership/detection/phi/evidence/options.ts'
import { SERF_DEFAULTS } from '../../../packages/hearsay/src/membership/serf/options.ts'
import { PROFILES } from '../../../packages/hearsay/src/membership/swim/options.ts'
import { STORM_DEFAULTS } from '../../../packages/hearsay/src/transport/storm-api.ts'
import { inProject } from '../../support/project.ts'
import { code, expectPage, table } from './page.ts'

const { targetIntervalMs, min, max, step } = adaptiveSettings({ ...ACCRUAL_DEFAULTS, adaptive: true }) ?? {}
const { periodMs, cycles } = aggregationOptions()
const ACCRUAL = 'membership/detection/phi/evidence/options.ts'

/** For each group: the file with the docstrings of its settings, and their defaults by column. */
const GROUPS: Readonly<Record<string, readonly [file: string, columns: Readonly<Record<string, object>>]>> = {
  swim: ['membership/swim/options.ts', PROFILES],
  serf: ['membership/serf/options.ts', { Default: SERF_DEFAULTS }],
  accrual: [ACCRUAL, { Default: ACCRUAL_DEFAULTS }],
  adaptive: [ACCRUAL, { Default: { targetIntervalMs, min, max, step } }],
  broadcasts: ['features/topics/protocol/options.ts', { Default: RETENTION_DEFAULTS }],
  storm: ['transport/storm-api.ts', { Default: STORM_DEFAULTS }],
  partition: ['features/partition/protocol/options.ts', { Default: { expected: 'none', ...PARTITION_DEFAULTS } }],
  aggregation: ['features/aggregate/protocol/options.ts', { Default: { periodMs, cycles } }],
  reputation: ['features/reputation/protocol/options.ts', { Default: REPUTATION_DEFAULTS }],
  store: ['features/store/protocol/replica/options.ts', { Default: storeOptions({}) }],
}

/** The parts of a docstring that other columns show: the unit, and a default without a reason. */
const REPEATED = /, in milliseconds| Default: (?:[\d,.]+(?: MiB)?|`\w+`|(?:one|ten) \w+)\.(?= |$)/g

function docstringOf(source: string, name: string): string {
  const comment = new RegExp(String.raw`/\*\*((?:(?!\*/).)*)\*/\n +(?:readonly )?${name}\??:`, 's').exec(source)?.[1]
  if (comment === undefined) return expect.fail(`the setting ${name} has no docstring`)
  return comment
    .replaceAll(/\n +\*?/g, '')
    .trim()
    .replaceAll(REPEATED, '')
}

function settings(group: string): string {
  const [file, columns] = GROUPS[group] ?? expect.fail(`unknown group ${group}`)
  const source = readFileSync(inProject(`packages/hearsay/src/${file}`), 'utf8')
  const defaults = Object.values(columns)
  const rows = Object.keys(defaults[0] ?? {}).map((name) => [
    code(name),
    docstringOf(source, name),
    ...defaults.map((values) => String(Reflect.get(values, name))),
  ])
  return table(['Setting', 'Description', ...Object.keys(columns)], rows)
}

describe('the settings reference', () => {
  it('matches the docstrings and the defaults', async () => {
    await expectPage('settings', 'the option types', { settings })
  })
})

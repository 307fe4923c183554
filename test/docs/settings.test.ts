import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { variableName } from 'hearsay-common/settings'
import { flagName, SETTINGS } from '../../packages/agent/src/config/settings.ts'
import {
  ACCRUAL_DEFAULTS,
  adaptiveSettings,
} from '../../packages/hearsay/src/membership/detection/phi/evidence/options.ts'
import { RETENTION_DEFAULTS } from '../../packages/hearsay/src/features/topics/protocol/options.ts'
import { PARTITION_DEFAULTS } from '../../packages/hearsay/src/features/partition/protocol/options.ts'
import { REPUTATION_DEFAULTS } from '../../packages/hearsay/src/features/reputation/protocol/options.ts'
import { SERF_DEFAULTS } from '../../packages/hearsay/src/membership/serf/options.ts'
import { PROFILES } from '../../packages/hearsay/src/membership/swim/options.ts'
import { aggregationOptions } from '../../packages/hearsay/src/features/aggregate/protocol/options.ts'
import { storeOptions } from '../../packages/hearsay/src/features/store/protocol/replica/options.ts'
import { STORM_DEFAULTS } from '../../packages/hearsay/src/transport/storm-api.ts'

const page = readFileSync(fileURLToPath(new URL('../../docs/reference/settings.md', import.meta.url)), 'utf8')
const rows = page.split('\n').filter((line) => line.startsWith('| `'))

/** Returns the default-value cells of a setting's table row. */
function defaultsOf(group: string, setting: string, columns: number): string[] | undefined {
  const section = page.split('\n## ').find((text) => text.startsWith(`\`${group}\``)) ?? ''
  const cells = section.split('\n').map((row) => row.split('|').map((cell) => cell.trim()))
  return cells.find((row) => row[1] === `\`${setting}\``)?.slice(3, 3 + columns)
}

const { targetIntervalMs, min, max, step } = adaptiveSettings({ ...ACCRUAL_DEFAULTS, adaptive: true }) ?? {}
const ADAPTIVE_DEFAULTS = { targetIntervalMs, min, max, step }

const { periodMs, cycles } = aggregationOptions()
const ROUND_DEFAULTS = { periodMs, cycles }

const show = (value: unknown): string => (typeof value === 'boolean' ? (value ? 'on' : 'off') : String(value))

describe('the settings reference', () => {
  for (const [setting, lan] of Object.entries(PROFILES.lan)) {
    it(`has the correct defaults for swim.${setting}`, () => {
      const others = [PROFILES.wan, PROFILES.local].map(
        (profile) => Object.entries(profile).find(([key]) => key === setting)?.[1],
      )
      expect(defaultsOf('swim', setting, 3)).toEqual([lan, ...others].map(show))
    })
  }

  for (const [setting, value] of Object.entries(SERF_DEFAULTS)) {
    it(`has the correct default for serf.${setting}`, () => {
      expect(defaultsOf('serf', setting, 1)).toEqual([show(value)])
    })
  }

  for (const [setting, value] of Object.entries(ACCRUAL_DEFAULTS)) {
    it(`has the correct default for accrual.${setting}`, () => {
      expect(defaultsOf('accrual', setting, 1)).toEqual([show(value)])
    })
  }

  it('has the correct defaults for accrual.adaptive', () => {
    const documented = Object.keys(ADAPTIVE_DEFAULTS).map((key) => defaultsOf('accrual', `adaptive.${key}`, 1)?.[0])
    const [lowest, highest] = [min, max].map((value) => Number(value) / ACCRUAL_DEFAULTS.threshold)
    const bounds = [`\`threshold\` / ${1 / Number(lowest)}`, `${highest} × \`threshold\``]
    expect(documented).toEqual([show(targetIntervalMs), ...bounds, show(step)])
  })

  for (const [setting, value] of Object.entries(RETENTION_DEFAULTS)) {
    it(`has the correct default for broadcasts.${setting}`, () => {
      expect(defaultsOf('broadcasts', setting, 1)).toEqual([show(value)])
    })
  }

  for (const [setting, value] of Object.entries(PARTITION_DEFAULTS)) {
    it(`has the correct default for partition.${setting}`, () => {
      expect(defaultsOf('partition', setting, 1)).toEqual([show(value)])
    })
  }

  for (const [setting, value] of Object.entries(ROUND_DEFAULTS)) {
    it(`has the correct default for aggregation.${setting}`, () => {
      expect(defaultsOf('aggregation', setting, 1)).toEqual([show(value)])
    })
  }

  for (const [setting, value] of Object.entries(REPUTATION_DEFAULTS)) {
    it(`has the correct default for reputation.${setting}`, () => {
      expect(defaultsOf('reputation', setting, 1)).toEqual([show(value)])
    })
  }

  for (const [setting, value] of Object.entries(STORM_DEFAULTS)) {
    it(`has the correct default for storm.${setting}`, () => {
      expect(defaultsOf('storm', setting, 1)).toEqual([show(value)])
    })
  }

  for (const [setting, value] of Object.entries(storeOptions({}))) {
    it(`has the correct default for store.${setting}`, () => {
      expect(defaultsOf('store', setting, 1)).toEqual([show(value)])
    })
  }

  it('lists no setting that does not exist', () => {
    const groups = [
      PROFILES.lan,
      SERF_DEFAULTS,
      ACCRUAL_DEFAULTS,
      ADAPTIVE_DEFAULTS,
      RETENTION_DEFAULTS,
      PARTITION_DEFAULTS,
      ROUND_DEFAULTS,
      REPUTATION_DEFAULTS,
      STORM_DEFAULTS,
      storeOptions({}),
    ]
    const all = groups.flatMap((defaults) => Object.keys(defaults))
    expect(rows).toHaveLength(all.length)
  })
})

describe('the CLI reference', () => {
  const commands = readFileSync(fileURLToPath(new URL('../../docs/reference/cli.md', import.meta.url)), 'utf8')
  for (const setting of SETTINGS) {
    it(`lists the flag, environment variable and key of ${setting.key}`, () => {
      const row = commands.split('\n').find((line) => line.includes(`| \`${setting.key}\` |`))
      expect(row).toContain(`| \`--${flagName(setting)} `)
      expect(row).toContain(`| \`${variableName(setting)}\` |`)
    })
  }
})

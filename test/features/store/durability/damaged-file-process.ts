import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { HearsayError } from 'hearsay-common'
import { LmdbStorage } from '../../../../packages/hearsay/src/platform/storage/lmdb-storage.ts'
import { respondToParent } from '../../../support/run-in-child.ts'

/** Where to work, and how many files with one damaged byte to try. */
export interface DamagePlan {
  readonly folder: string
  readonly flips: number
}

/** How often each kind of damage led to each outcome: an error code, `intact` or `altered`. */
export type DamageOutcomes = Record<'truncated' | 'zeroed' | 'overwritten' | 'flipped', Record<string, number>>

const PAGE_BYTES = 4096
const RECORDS = 120
const onFailure = (): void => {}

/** Damages a store's file in many ways, and uses each result. Runs in its own process, which a failure would kill. */
async function run({ folder, flips }: DamagePlan): Promise<DamageOutcomes> {
  const storage = await LmdbStorage.open(join(folder, 'original'), { onFailure })
  for (let round = 0; round < 3; round++) await new Promise<void>((resolve) => storage.write(records(round), resolve))
  const expected = contents(storage)
  await storage.close()
  const whole = readFileSync(join(folder, 'original', 'records.mdb'))
  const outcomes: DamageOutcomes = { truncated: {}, zeroed: {}, overwritten: {}, flipped: {} }
  const attempt = async (kind: keyof DamageOutcomes, bytes: Buffer): Promise<void> => {
    const outcome = await use(join(folder, 'damaged'), bytes, expected)
    outcomes[kind][outcome] = (outcomes[kind][outcome] ?? 0) + 1
  }
  for (let at = 0; at < whole.length; at += PAGE_BYTES) {
    for (const extra of [0, 100]) await attempt('truncated', whole.subarray(0, at + extra))
    await attempt('zeroed', Buffer.from(whole).fill(0, at, at + PAGE_BYTES))
    await attempt('overwritten', Buffer.from(whole).fill(0x5a, at, at + PAGE_BYTES))
  }
  for (let i = 0; i < flips; i++) {
    // Most of a page's structure is near its start and its end.
    const hash = Math.imul(i + 1, 0x9e3779b1) >>> 0
    const at = (i % (whole.length / PAGE_BYTES)) * PAGE_BYTES + (((hash >>> 24) + PAGE_BYTES - 96) % PAGE_BYTES)
    const bytes = Buffer.from(whole)
    bytes[at] = (bytes[at] as number) ^ (1 << ((hash >>> 16) % 8))
    await attempt('flipped', bytes)
  }
  return outcomes
}

async function use(folder: string, bytes: Buffer, expected: string): Promise<string> {
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder)
  writeFileSync(join(folder, 'records.mdb'), bytes)
  try {
    const storage = await LmdbStorage.open(folder, { onFailure })
    const outcome = contents(storage) === expected ? 'intact' : 'altered'
    storage.write(records(3), () => {})
    await storage.close()
    return outcome
  } catch (error) {
    if (error instanceof HearsayError) return error.code
    throw error
  }
}

/** Returns small records, and a few that span several pages. */
function records(round: number): [string, Uint8Array][] {
  return Array.from({ length: RECORDS }, (_, i) => [`key-${i}`, new Uint8Array(i % 60 ? 100 : 6000).fill(1 + round)])
}

function contents(storage: LmdbStorage): string {
  return [...storage.entries('')].map(([key, record]) => `${key} ${record.length}`).join()
}

await respondToParent(run)

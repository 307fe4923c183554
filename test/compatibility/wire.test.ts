import { describe, expect, it } from 'vitest'
import { VERSION } from '../../packages/agent/src/version.ts'
import { parse, readFixture, recordedVersions, stringify } from './fixtures.ts'
import type { Identities } from './identities.ts'
import { EXPECTED, type Input, MODES, replaySession } from './sessions.ts'
import { type WireFixture, wireFormats } from './wire-formats.ts'

/** Version 0.2.0 was never published, so no code is kept for the protocols that have changed since. */
const DROPPED: Readonly<Record<string, readonly string[]>> = {
  '0.2.0': ['invalidation', 'partition', 'rendezvous', 'ring', 'crdt', 'crdt_tree'],
}
/** The former names of protocols. Only their ids are on the wire. */
const RENAMED: Readonly<Record<string, string>> = { payload: 'payloads', values: 'crdt', values_tree: 'crdt_tree' }

describe('the wire fixtures of the current version', () => {
  it('cover every message of every protocol', async () => {
    const formats = await wireFormats(readFixture(VERSION, 'identities.json') as Identities)
    const recorded = (readFixture(VERSION, 'messages.json') as WireFixture[]).map(({ format }) => format)
    expect(new Set(recorded), 'see "Compatibility" in CONTRIBUTING.md').toEqual(new Set(formats.keys()))
  })
})

describe.each(recordedVersions())('the wire format of %s', (version) => {
  const identities = readFixture(version, 'identities.json') as Identities
  const dropped = DROPPED[version] ?? []

  it('decodes to the recorded values, which encode to the same bytes', async () => {
    const formats = await wireFormats(identities)
    for (const fixture of readFixture(version, 'messages.json') as WireFixture[]) {
      const format = formats.get(fixture.format.replace(/^\w+/, (name) => RENAMED[name] ?? name))
      if (format === undefined) throw new Error(`${fixture.format} no longer exists`)
      const { minVersion = format.protocol?.version } = format.protocol ?? {}
      if (dropped.includes(format.protocol?.name ?? '')) {
        expect(minVersion, `the oldest version of ${fixture.format}`).toBeGreaterThan(fixture.version ?? 0)
        continue
      }
      expect(minVersion ?? 0, `the oldest version of ${fixture.format}`).toBeLessThanOrEqual(fixture.version ?? 0)
      expect.soft(parse(stringify(format.decode(fixture.bytes))), fixture.format).toEqual(fixture.value)
      expect.soft(stringify(format.encode(fixture.value)), fixture.format).toBe(stringify(fixture.bytes))
    }
  })

  it.each(MODES)('lets a recorded member join, connect and use each feature: %s', async (mode) => {
    const recorded = readFixture(version, `${mode}-session.json`) as Input[]
    const { result, inputs } = await replaySession(mode, identities, recorded)
    if (dropped.length === 0) expect(result).toEqual(EXPECTED)
    else {
      // the mismatch is reported, no change reaches a CRDT, and everything else works
      const { values } = (await replaySession(mode, identities, [])).result as { values: unknown }
      expect(result).toEqual({ ...EXPECTED, values, dropped: ['ERR_PROTOCOL_MISMATCH'] })
    }
    const handshakes = (all: readonly Input[]): Uint8Array[] => all.flatMap(({ response }) => response ?? [])
    expect(handshakes(recorded)).not.toEqual([])
    expect(handshakes(inputs)).toEqual(handshakes(recorded))
  })
})

import { describe, expect, it } from 'vitest'
import { VERSION } from '../../packages/agent/src/version.ts'
import { parse, readFixture, recordedVersions, stringify } from './fixtures.ts'
import type { Identities } from './identities.ts'
import { EXPECTED, type Input, MODES, replaySession } from './sessions.ts'
import { type WireFixture, wireFormats } from './wire-formats.ts'

/** The protocols of a release that the current version no longer speaks. The changelog must say how to upgrade. */
const DROPPED: Readonly<Record<string, readonly string[]>> = {
  '0.6.0': ['map', 'partition', 'replication', 'ring'],
  '0.7.0': ['map', 'partition', 'quorum', 'replication'],
}

function messagesOf(version: string): WireFixture[] {
  return readFixture(version, 'messages.json') as WireFixture[]
}

describe('the wire fixtures of the current version', () => {
  it('cover every message of every protocol', async () => {
    const formats = await wireFormats(readFixture(VERSION, 'identities.json') as Identities)
    const recorded = messagesOf(VERSION).map(({ format }) => format)
    expect(new Set(recorded), 'see "Compatibility" in CONTRIBUTING.md').toEqual(new Set(formats.keys()))
  })
})

describe.each(recordedVersions())('the wire format of %s', (version) => {
  const identities = readFixture(version, 'identities.json') as Identities
  const isDropped = ({ format }: WireFixture): boolean =>
    DROPPED[version]?.some((name) => format.startsWith(`${name}.`)) === true

  it('shares no version with the current code in the protocols that were dropped', async () => {
    const formats = await wireFormats(identities)
    for (const fixture of messagesOf(version).filter(isDropped)) {
      const protocol = formats.get(fixture.format)?.protocol
      if (protocol !== undefined)
        expect(protocol.minVersion ?? protocol.version, fixture.format).toBeGreaterThan(fixture.version ?? 0)
    }
  })

  it('decodes to the recorded values, which encode to the same bytes', async () => {
    const formats = await wireFormats(identities)
    for (const fixture of messagesOf(version).filter((one) => !isDropped(one))) {
      const format = formats.get(fixture.format)
      if (format === undefined) throw new Error(`${fixture.format} no longer exists`)
      const { minVersion = format.protocol?.version } = format.protocol ?? {}
      expect(minVersion ?? 0, `the oldest version of ${fixture.format}`).toBeLessThanOrEqual(fixture.version ?? 0)
      expect.soft(parse(stringify(format.decode(fixture.bytes))), fixture.format).toEqual(fixture.value)
      expect.soft(stringify(format.encode(fixture.value)), fixture.format).toBe(stringify(fixture.bytes))
    }
  })

  it.each(MODES)('lets a recorded member join, connect and use each feature: %s', async (mode) => {
    const recorded = readFixture(version, `${mode}-session.json`) as Input[]
    const { result, inputs } = await replaySession(mode, identities, recorded)
    expect(result).toEqual(EXPECTED)
    const handshakes = (all: readonly Input[]): Uint8Array[] => all.flatMap(({ response }) => response ?? [])
    expect(handshakes(recorded)).not.toEqual([])
    expect(handshakes(inputs)).toEqual(handshakes(recorded))
  })
})

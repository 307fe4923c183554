import { readdirSync, readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { inProject } from '../support/project.ts'

/** The cluster key of all fixtures. */
export const CLUSTER_KEY: Uint8Array = Uint8Array.from({ length: 32 }, (_, i) => i)

/** Returns the folder with the fixtures of a release. */
export function fixtureFolder(version: string): string {
  return inProject(`test/compatibility/${version}`)
}

/** Returns the versions that have fixtures. */
export function recordedVersions(): string[] {
  return readdirSync(fixtureFolder('.')).filter((name) => /^\d+\.\d+\.\d+$/.test(name))
}

/** Returns the folders that have stored maps. Only builds between 0.7.0 and 0.8.0 have written format 2. */
export function recordedMapFormats(): string[] {
  return [...recordedVersions(), 'map-format-2']
}

/** Reads a JSON file of a release. */
export function readFixture(version: string, name: string): unknown {
  const bytes = readFileSync(`${fixtureFolder(version)}/${name}`)
  return parse((name.endsWith('.gz') ? gunzipSync(bytes) : bytes).toString())
}

/** Returns JSON that also has bytes, as `0x` and hexadecimal digits, bigints and maps. It omits Serf's copy of the raw message. */
export function stringify(value: unknown): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, key, converted: unknown) {
    const original = this[key]
    if (key === 'wire') return undefined
    if (original instanceof Uint8Array) return `0x${Buffer.from(original).toString('hex')}`
    if (typeof original === 'bigint') return { $bigint: String(original) }
    return original instanceof Map ? { $map: [...original] } : converted
  })
}

/** The inverse of {@link stringify}. */
export function parse(text: string): unknown {
  return JSON.parse(text, (_, value: unknown) => {
    if (typeof value === 'string' && value.startsWith('0x')) return Uint8Array.from(Buffer.from(value.slice(2), 'hex'))
    if (value instanceof Object && '$map' in value) return new Map(value.$map as [unknown, unknown][])
    if (value instanceof Object && '$bigint' in value) return BigInt(value.$bigint as string)
    return value ?? undefined
  })
}

import { BinaryWriter } from '@bufbuild/protobuf/wire'
import { writeMessageField, writeTextField, writeVarintField } from 'hearsay-common/protobuf'

/** The fields of a silence that tests vary. */
export interface TestSilence {
  readonly id: string
  /** Seconds since the Unix epoch. */
  readonly updatedAt: number
  /** The nanosecond part of `updatedAt`. Default: 0. */
  readonly nanos?: number
  /** Seconds since the Unix epoch. Default: the far future. */
  readonly expiresAt?: number
  readonly comment?: string
}

/**
 * Encodes length-prefixed silences as Alertmanager gossips them, with the unknown fields 15 and 16 to mimic a later
 * version.
 */
export function silenceData(...silences: readonly TestSilence[]): Uint8Array {
  const row = new BinaryWriter()
  for (const silence of silences) row.bytes(silenceBytes(silence))
  return row.finish()
}

function silenceBytes({ id, updatedAt, nanos, expiresAt = FAR, comment }: TestSilence): Uint8Array {
  const writer = new BinaryWriter()
  const moment = (field: number, seconds: number, more?: number): void =>
    writeMessageField(writer, field, () => {
      writeVarintField(writer, 1, seconds)
      writeVarintField(writer, 2, more)
    })
  writeMessageField(writer, 1, () => {
    writeTextField(writer, 1, id)
    writeMessageField(writer, 2, () => {
      writeVarintField(writer, 1, 3)
      writeTextField(writer, 2, 'job')
      writeTextField(writer, 3, 'web.*')
    })
    moment(3, updatedAt)
    moment(4, FAR)
    moment(5, updatedAt, nanos)
    writeTextField(writer, 8, 'ada')
    writeTextField(writer, 9, comment)
    writeTextField(writer, 15, 'of a later version')
  })
  moment(2, expiresAt)
  writeVarintField(writer, 16, 7)
  return writer.finish()
}

/** A time in the year 2100. */
const FAR = 4_102_444_800

import { ProtobufWriter } from '../../packages/hearsay/src/codec/protobuf/protobuf-writer.ts'

/** What a test says of a silence; the rest does not matter to it. */
export interface TestSilence {
  readonly id: string
  /** Seconds since 1970. */
  readonly updatedAt: number
  /** Beyond the millisecond; default 0. */
  readonly nanos?: number
  /** Seconds since 1970; default long after. */
  readonly expiresAt?: number
  readonly comment?: string
}

/** A silence as Alertmanager gossips it, behind its length, with fields 15 and 16 of some later version. */
export function silenceData(...silences: readonly TestSilence[]): Uint8Array {
  const row = new ProtobufWriter()
  for (const silence of silences) row.bytes(silenceBytes(silence))
  return row.finish()
}

function silenceBytes({ id, updatedAt, nanos, expiresAt = FAR, comment }: TestSilence): Uint8Array {
  const writer = new ProtobufWriter()
  const moment = (field: number, seconds: number, more?: number): void =>
    writer.messageField(field, () => {
      writer.varintField(1, seconds)
      writer.varintField(2, more)
    })
  writer.messageField(1, () => {
    writer.textField(1, id)
    writer.messageField(2, () => {
      writer.varintField(1, 3)
      writer.textField(2, 'job')
      writer.textField(3, 'web.*')
    })
    moment(3, updatedAt)
    moment(4, FAR)
    moment(5, updatedAt, nanos)
    writer.textField(8, 'ada')
    writer.textField(9, comment)
    writer.textField(15, 'of a later version')
  })
  moment(2, expiresAt)
  writer.varintField(16, 7)
  return writer.finish()
}

/** In the year 2100. */
const FAR = 4_102_444_800

import { Reader } from '../msgpack/reader.ts'
import { Writer } from '../msgpack/writer.ts'
import { WireError } from '../wire-error.ts'
import { CONFLICT_RESPONSE, SERF_IDS } from './bodies.ts'

/** Who has a name, as a member answers it to the query `_serf_conflict`. */
export interface NameHolder {
  readonly name: string
  readonly ip: Uint8Array
  readonly port: number
  readonly tags: Readonly<Record<string, string>>
  readonly status: 'alive' | 'leaving' | 'left' | 'failed'
  /** memberlist's least, greatest and spoken version, then Serf's. */
  readonly versions: readonly number[]
}

/** Serf's numbers; 0 is none. */
const STATUSES = [undefined, 'alive', 'leaving', 'left', 'failed'] as const

/** The payload of the answer (wire facts, section 12, type 6); undefined says that nobody is known by the name. */
export function encodeNameHolder(holder: NameHolder | undefined): Uint8Array {
  const writer = new Writer()
  writer.byte(SERF_IDS.conflictResponse)
  CONFLICT_RESPONSE.write(writer, holder && toBody(holder))
  return writer.copy()
}

/**
 * Where the answering member knows the holder of the name; undefined if it knows nobody.
 * @throws WireError if it is no such answer
 */
export function decodeNameHolder(payload: Uint8Array): Pick<NameHolder, 'ip' | 'port'> | undefined {
  if (payload[0] !== SERF_IDS.conflictResponse) throw new WireError('ERR_BAD_VALUE', 'no answer to a name conflict')
  const body = CONFLICT_RESPONSE.read(new Reader().reset(payload, 1))
  return body && { ip: body.Addr, port: body.Port }
}

function toBody({ name, ip, port, tags, status, versions }: NameHolder): NonNullable<typeof CONFLICT_RESPONSE.zero> {
  const [ProtocolMin = 0, ProtocolMax = 0, ProtocolCur = 0, DelegateMin = 0, DelegateMax = 0, DelegateCur = 0] =
    versions
  return {
    Name: name,
    Addr: ip,
    Port: port,
    Tags: new Map(Object.entries(tags)),
    Status: STATUSES.indexOf(status),
    ProtocolMin,
    ProtocolMax,
    ProtocolCur,
    DelegateMin,
    DelegateMax,
    DelegateCur,
  }
}

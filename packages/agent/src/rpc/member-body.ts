import { parseIp } from '../../../hearsay/src/base/ip.ts'
import { NO_BYTES } from '../../../hearsay/src/codec/msgpack/reader.ts'
import type { Member } from '../../../hearsay/src/node/api.ts'
import type { MemberBody } from './bodies.ts'

/** A member as Serf's clients know it. A suspect is alive until the verdict: Serf has no word for it. */
export function memberBody({ name, host, port, tags, status, versions }: Member): MemberBody {
  const [ProtocolMin = 0, ProtocolMax = 0, ProtocolCur = 0, DelegateMin = 0, DelegateMax = 0, DelegateCur = 0] =
    versions
  return {
    Name: name,
    Addr: parseIp(host) ?? NO_BYTES,
    Port: port,
    Tags: new Map(Object.entries(tags)),
    Status: status === 'suspect' ? 'alive' : status,
    ProtocolMin,
    ProtocolMax,
    ProtocolCur,
    DelegateMin,
    DelegateMax,
    DelegateCur,
  }
}

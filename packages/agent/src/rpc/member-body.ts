import type { Member } from 'hearsay'
import { parseIp } from 'hearsay-common'
import { NO_BYTES } from 'hearsay-common/msgpack'
import type { MemberBody } from './bodies.ts'

/** Converts a member to RPC form. Suspect members are reported as alive, because Serf has no suspect status. */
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

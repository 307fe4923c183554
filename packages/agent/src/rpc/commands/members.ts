import { list, mapOf } from '../../../../hearsay/src/codec/msgpack/containers.ts'
import { text } from '../../../../hearsay/src/codec/msgpack/kinds.ts'
import { struct, type Struct } from '../../../../hearsay/src/codec/msgpack/struct.ts'
import { MEMBER, type MemberBody } from '../bodies.ts'
import type { Command } from '../command.ts'
import { memberBody } from '../member-body.ts'
import { memberFilter, type MemberFilter } from '../member-filter.ts'

interface MembersBody {
  Members: readonly MemberBody[]
}

const MEMBERS: Struct<MembersBody> = struct<MembersBody>([['Members', list(MEMBER)]])

/** Who is there. */
export const members: Command<object, MembersBody> = {
  body: MEMBERS,
  run: ({ agent }) => ({ body: { Members: agent.node.members().map(memberBody) } }),
}

/** Who is there, of those whom some expressions match. */
export const membersFiltered: Command<MemberFilter, MembersBody> = {
  request: struct<MemberFilter>([
    ['Tags', mapOf(text)],
    ['Status', text],
    ['Name', text],
  ]),
  body: MEMBERS,
  run: ({ agent }, filter) => ({
    body: { Members: agent.node.members().map(memberBody).filter(memberFilter(filter)) },
  }),
}

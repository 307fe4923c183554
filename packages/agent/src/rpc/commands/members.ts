import { listOf, mapOf, type Struct, struct, text } from 'hearsay-common/msgpack'
import { takeTurn, TOKEN_CLIENT } from '../../clients/turns.ts'
import { MEMBER, type MemberBody } from '../bodies.ts'
import type { RpcCommand } from '../command.ts'
import { memberBody } from '../member-body.ts'
import { memberFilter, type MemberFilter } from '../member-filter.ts'

interface MembersBody {
  Members: readonly MemberBody[]
}

const MEMBERS: Struct<MembersBody> = struct<MembersBody>([['Members', listOf(MEMBER)]])

/** Lists the members. */
export const members: RpcCommand<object, MembersBody> = {
  body: MEMBERS,
  run: ({ agent }) => ({ body: { Members: agent.node.members().map(memberBody) } }),
}

/** Lists the members that match a filter. */
export const membersFiltered: RpcCommand<MemberFilter, MembersBody> = {
  request: struct<MemberFilter>([
    ['Tags', mapOf(text)],
    ['Status', text],
    ['Name', text],
  ]),
  body: MEMBERS,
  run: async ({ agent }, filter) => {
    await takeTurn(`${TOKEN_CLIENT}agent`) // one chunk can hold many requests
    return { body: { Members: agent.node.members().map(memberBody).filter(memberFilter(filter)) } }
  },
}

import { list, mapOf } from '../../../../hearsay/src/codec/msgpack/containers.ts'
import { text } from '../../../../hearsay/src/codec/msgpack/kinds.ts'
import { struct } from '../../../../hearsay/src/codec/msgpack/struct.ts'
import type { Command } from '../command.ts'

interface TagsRequest {
  Tags: ReadonlyMap<string, string>
  DeleteTags: readonly string[]
}

/** Changes some of the agent's tags. What is both deleted and set is set. */
export const tags: Command<TagsRequest> = {
  request: struct<TagsRequest>([
    ['Tags', mapOf(text)],
    ['DeleteTags', list(text)],
  ]),
  run: ({ agent: { node } }, { Tags, DeleteTags }) => {
    const kept = Object.entries(node.tags).filter(([tag]) => !DeleteTags.includes(tag))
    node.setTags(Object.fromEntries([...kept, ...Tags]))
    return {}
  },
}

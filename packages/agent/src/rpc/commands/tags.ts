import { listOf, mapOf, struct, text } from 'hearsay-common/msgpack'
import type { RpcCommand } from '../command.ts'

interface TagsRequest {
  Tags: ReadonlyMap<string, string>
  DeleteTags: readonly string[]
}

/** Changes the agent's tags. If a request both deletes and sets a tag, the tag is set. */
export const tags: RpcCommand<TagsRequest> = {
  request: struct<TagsRequest>([
    ['Tags', mapOf(text)],
    ['DeleteTags', listOf(text)],
  ]),
  run: ({ agent: { node } }, { Tags, DeleteTags }) => {
    const kept = Object.entries(node.tags).filter(([tag]) => !DeleteTags.includes(tag))
    node.setTags(Object.fromEntries([...kept, ...Tags]))
    return {}
  },
}

import { badOption } from 'hearsay-common'

/** @throws {HearsayError} `ERR_BAD_OPTION` unless the value is a node with pub/sub. */
export function checkNode(node: unknown): void {
  if (typeof Reflect.get(Object(node), 'topic') !== 'function')
    throw badOption('the first argument must be a hearsay node: pass the result of "await createNode()"')
}

/** @throws {HearsayError} `ERR_BAD_OPTION` unless the value is a sharded map. */
export function checkShardedMap(map: unknown): void {
  if (typeof Reflect.get(Object(map), 'getEntry') !== 'function')
    throw badOption('the first argument must be a sharded map: pass the result of "node.shardedMap(name)"')
}

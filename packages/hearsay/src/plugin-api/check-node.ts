import { badOption } from 'hearsay-common'

/** @throws {HearsayError} `ERR_BAD_OPTION` unless the value is a node with pub/sub. */
export function checkNode(node: unknown): void {
  if (typeof Reflect.get(Object(node), 'topic') !== 'function')
    throw badOption('the first argument must be a hearsay node: pass the result of "await createNode()"')
}

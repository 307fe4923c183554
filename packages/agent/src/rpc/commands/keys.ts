import { NO_ENTRIES } from '../../../../hearsay/src/codec/msgpack/containers.ts'
import { text } from '../../../../hearsay/src/codec/msgpack/kinds.ts'
import { struct, type Struct } from '../../../../hearsay/src/codec/msgpack/struct.ts'
import { HearsayError } from '../../../../hearsay/src/node/errors.ts'
import type { HearsayNode } from '../../../../hearsay/src/node/hearsay-node.ts'
import type { KeyReport } from '../../../../hearsay/src/node/keys/key-api.ts'
import { KEYS, type KeysBody } from '../bodies.ts'
import type { Answer, Command } from '../command.ts'

interface KeyRequest {
  /** Base64. */
  Key: string
}

const KEY_REQUEST: Struct<KeyRequest> = struct<KeyRequest>([['Key', text]])

/** What every member of a cluster without encryption says. */
const EMPTY = 'Keyring is empty (encryption not enabled)'
const UNCHANGEABLE = 'No keyring to modify (encryption not enabled)'

/** Lets every member read what a key seals. */
export const installKey: Command<KeyRequest, KeysBody> = changeOf((node, key) => node.keys.install(key))

/** Makes every member seal with a key. */
export const useKey: Command<KeyRequest, KeysBody> = changeOf((node, key) => node.keys.use(key))

/** Takes a key from every member. */
export const removeKey: Command<KeyRequest, KeysBody> = changeOf((node, key) => node.keys.remove(key))

/** Which keys the members have. */
export const listKeys: Command<object, KeysBody> = {
  body: KEYS,
  run: async ({ agent: { node } }) => {
    const report = await node.keys.list({ reveal: true }).catch((error: unknown) => withoutKeys(node, EMPTY, error))
    return answerOf(report, new Map(Object.entries(report.keys)))
  },
}

function changeOf(change: (node: HearsayNode, key: string) => Promise<KeyReport>): Command<KeyRequest, KeysBody> {
  return {
    request: KEY_REQUEST,
    body: KEYS,
    run: async ({ agent: { node } }, { Key }) => {
      return answerOf(await change(node, Key).catch((error: unknown) => withoutKeys(node, UNCHANGEABLE, error)))
    },
  }
}

/** Where this node has no key nobody has one, so there is no need to ask. @throws what the error is otherwise */
function withoutKeys(node: HearsayNode, message: string, error: unknown): KeyReport {
  if (!(error instanceof HearsayError) || error.code !== 'ERR_UNSUPPORTED') throw error
  const live = node.members().filter(({ status }) => status !== 'failed' && status !== 'left')
  const errors = Object.fromEntries(live.map(({ name }) => [name, message]))
  return { answered: live.length, expected: live.length, errors, keys: {}, primaryKeys: {} }
}

function answerOf(
  { answered: NumResp, expected: NumNodes, errors }: KeyReport,
  Keys: ReadonlyMap<string, number> = NO_ENTRIES,
): Answer<KeysBody> {
  const Messages = new Map(Object.entries(errors))
  const NumErr = Messages.size - (NumNodes - NumResp) // those who have said nothing stand there too
  const body = { Messages, Keys, NumNodes, NumErr, NumResp }
  if (NumErr > 0) return { body, error: `${NumErr}/${NumNodes} nodes reported failure` }
  return NumResp < NumNodes ? { body, error: `${NumResp}/${NumNodes} nodes reported success` } : { body }
}

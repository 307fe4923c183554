import { randomBytes } from 'node:crypto'
import { HearsayError } from '../errors.ts'
import { fingerprint, parseKey } from '../keyring.ts'
import type { RotateOptions, RotationStep } from './key-api.ts'
import type { KeyKeeper } from './key-keeper.ts'
import { type Answers, type AskingNode, faultOf, isLive, type KeySurvey } from './key-survey.ts'
import { KEEP_MS, type Retirement } from './retirement.ts'

const KEY_BYTES = 32

/** What a rotation works with. */
export interface RotationParts {
  readonly node: AskingNode
  readonly survey: KeySurvey
  readonly keeper: KeyKeeper
  readonly retirement: Retirement
}

/**
 * Gives the cluster another key, so that nobody is cut off at any moment: all can read it before anybody uses it, and all
 * use it before the old one goes.
 * @throws HearsayError ERR_UNAVAILABLE, naming them, if not all live members can read the new key: then nothing has changed
 */
export async function* rotate(
  parts: RotationParts,
  { signal, key: given = randomBytes(KEY_BYTES), keepMs = KEEP_MS }: RotateOptions,
): AsyncGenerator<RotationStep, void, undefined> {
  const { node, survey, keeper, retirement } = parts
  const [old] = keeper.keyring.keys as [Uint8Array]
  const key = parseKey(given)
  const until = signal === undefined ? {} : { signal }
  const installed = await survey.ask('install', key, until)
  await assertInstalled(parts, key, installed)
  yield { phase: 'installed', key: fingerprint(key), members: installed.size, awaited: [] }
  try {
    const away = node.members().filter((member) => !isLive(member))
    await retirement.begin(
      old,
      away.map(({ name }) => name),
      keepMs,
    )
    const used = await survey.ask('use', key, until)
    await retirement.await(Object.keys(faultsOf(used)), keepMs)
    yield { phase: 'used', key: fingerprint(key), members: used.size, awaited: awaitedBy(retirement) }
    const removed = await retirement.finish()
    const phase = removed === undefined ? 'kept' : 'removed'
    yield { phase, key: fingerprint(old), members: removed ?? 0, awaited: awaitedBy(retirement) }
  } finally {
    retirement.resume()
  }
}

/** What went wrong, by member. */
export function faultsOf(answers: Answers): Record<string, string> {
  const faults = [...answers].map(([name, answer]) => [name, faultOf(answer)] as const)
  return Object.fromEntries(faults.filter((fault): fault is [string, string] => fault[1] !== undefined))
}

function awaitedBy({ state }: Retirement): readonly string[] {
  return Object.keys(state?.awaited ?? {}).toSorted()
}

/** Whoever cannot read the new key would be cut off by it, so it is taken back. */
async function assertInstalled({ survey }: RotationParts, key: Uint8Array, answers: Answers): Promise<void> {
  const faults = Object.entries(faultsOf(answers))
  if (faults.length === 0) return
  await survey.ask('remove', key, { tries: 1 })
  const who = faults.map(([name, fault]) => `${name} ${fault}`).join('; ')
  const all = `${answers.size - faults.length} of ${answers.size} members have the new key`
  throw new HearsayError('ERR_UNAVAILABLE', `${all}, so the old one stays: ${who}`)
}

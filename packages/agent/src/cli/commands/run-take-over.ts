import { HearsayError, type HearsayNode } from 'hearsay'
import { escapeForTerminal, VISITOR_METHODS } from 'hearsay-common'
import * as v from 'valibot'
import { announceTakeOver, takeInventory } from '../../diagnosis/inventory.ts'
import { findDivision, nameVoter, surveyQuorum, voterList } from '../../diagnosis/quorum-survey.ts'
import { SCHEMA } from '../../http/responses.ts'
import type { Agent } from '../../index.ts'
import { readPeerJson } from '../../peer-json.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { Output, outputMode } from '../output/output.ts'

/** The options of `hearsay take-over`. */
export interface TakeOverOptions {
  readonly visitor: Agent
  readonly force?: boolean
  readonly json?: boolean
}

/** Longer than the 30 seconds after which the member gives up, so that its own error arrives. */
const TIMEOUT_MS = 35_000
const MAX_PROBLEMS = 5
const LOSSES = [
  'A take-over loses the keys that only the missing machines have, and all that they have changed since they were last heard.',
  'If they still run, both sides accept writes until they meet, and theirs are then lost.',
]

/** Prints the missing voters. With `--force`, asks one member to continue without them. @throws {CliError} */
export async function runTakeOver({ visitor: { node }, force = false, json = false }: TakeOverOptions): Promise<void> {
  const output = new Output(outputMode(json))
  const say = (text: string): void => void (json || output.line(escapeForTerminal(text)))
  const [{ reports, silent }, { findings }] = await Promise.all([surveyQuorum(node), takeInventory(node)])
  const candidates = reports.filter(({ mayTakeOver }) => mayTakeOver)
  const [chosen] = candidates
  const unanswered = escapeForTerminal(`${silent.join(', ')} did not answer: run "hearsay doctor"`)
  if (chosen === undefined) {
    if (silent.length > 0) throw new CliError(EXIT.partial, unanswered)
    throw new CliError(
      EXIT.notFound,
      'no reachable member keeps keys, runs a singleton or has the partition option: start the application first',
    )
  }
  const division = findDivision(candidates)
  if (division !== undefined) {
    const advice = 'repair the network, or stop one side; if a machine has only just failed or started, try again'
    throw new CliError(EXIT.refused, escapeForTerminal(`nothing was changed, because ${division}: ${advice}`))
  }
  const missing = chosen.voters.filter(({ isLive, isRecord }) => !isLive && !isRecord)
  // The findings also name machines that do not vote, but have the only current copy of some keys.
  const problems = findings
    .filter(({ code, advice }) => advice.includes('take-over') && (code !== 'ERR_NO_QUORUM' || missing.length === 0))
    .map(({ message }) => message)
  if (chosen.voters.length === 0 && !chosen.hasQuorum)
    problems.push(`${chosen.member}: it knows no voters, and waits for its seeds or for the expected members`)
  const finish = (tookOver: boolean): void => {
    if (json) output.json({ schema: SCHEMA, tookOver, member: chosen.member, missing, problems })
  }
  if (missing.length + problems.length === 0) {
    if (silent.length > 0) throw new CliError(EXIT.partial, unanswered)
    say('No machine is missing, so nothing was changed.')
    return finish(false)
  }
  if (missing.length > 0) say(`Missing: ${missing.map(nameVoter).join(', ')}`)
  for (const line of [...problems.slice(0, MAX_PROBLEMS), ...LOSSES]) say(line)
  if (!force) {
    finish(false)
    throw new CliError(
      EXIT.refused,
      'nothing was changed: make sure that the missing machines are off, and add --force',
    )
  }
  await takeOver(node, chosen.member)
  say(`${chosen.member} has taken over. A machine that returns discards its copies.`)
  const unaware = await announceTakeOver(node)
  if (unaware.length > 0) say(`${unaware.join(', ')} did not answer: run "hearsay doctor" to see whether they serve.`)
  finish(true)
}

async function takeOver(node: HearsayNode, member: string): Promise<void> {
  const unknown = 'run "hearsay doctor" to see whether it has a quorum'
  try {
    const response = await node.request(member, VISITOR_METHODS.recover, 'take-over', { timeoutMs: TIMEOUT_MS })
    if (readPeerJson(v.object({ missing: voterList }), response) !== undefined) return
  } catch (cause) {
    if (!(cause instanceof HearsayError)) throw cause
    const exitCode = cause.code === 'ERR_TIMEOUT' ? EXIT.timeout : EXIT.failed
    throw new CliError(exitCode, escapeForTerminal(`${cause.message}; ${unknown}`), { cause })
  }
  throw new CliError(EXIT.failed, escapeForTerminal(`${member} sent an invalid response: ${unknown}`))
}

import { Command } from 'commander'
import type { HandlerStats, InfoAnswer } from '../../index.ts'
import type { BroadcastStats } from '../../../../hearsay/src/node/topic-api.ts'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { examples } from '../help.ts'
import { describeAggregate, describeTags } from '../output/describe.ts'

/** `hearsay info`. */
export function infoCommand(): Command {
  const command = new Command('info').description('what the agent is, and what it has counted').action(run)
  return examples(addClientOptions(command), ['hearsay info', 'hearsay info --json | jq .stats.bytesSent'])
}

async function run(options: ClientOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const answer = await client.info()
  if (output.mode === 'json') output.json(answer)
  else output.rows([], factsOf(answer))
}

function topicFacts(stats: BroadcastStats | undefined): string[][] {
  if (stats === undefined) return [['topics', 'takes no part']]
  const { neighbours, delivered, repaired, lost, waiting, missed, blocking, blocked } = stats
  return [
    ['topics', `${neighbours} neighbours, ${delivered} messages, ${repaired} of them repaired, ${lost} lost`],
    ['slow readers here', `${waiting} messages wait, ${missed} missed, ${blocking} readers block`],
    ['held back by slow readers', `${blocked} messages`],
  ]
}

function describeHandler({ on, runs, failures, timeouts, waiting }: HandlerStats): string {
  return `${on}: ${runs} runs, ${failures} failed, ${timeouts} of them took too long, ${waiting} wait`
}

function describeRpc(rpc: InfoAnswer['rpc']): string {
  if (rpc === null) return 'off'
  const { address, clients, refused, lost } = rpc
  return `${address}, ${clients} clients, ${refused} sent away, ${lost} records lost by slow ones`
}

function factsOf(info: InfoAnswer): string[][] {
  const { stats } = info
  const dropped = Object.entries(stats.dropped).map(([reason, count]) => `${reason} ${count}`)
  return [
    ['name', info.name],
    ['address', info.address],
    ['http', info.http],
    ['monitor', info.monitor],
    ['rpc', describeRpc(info.rpc)],
    ['version', info.version],
    ['pid', String(info.pid)],
    ['uptime', `${(info.uptimeMs / 1000).toFixed(0)} s`],
    ['profile', info.profile],
    ['dialect', info.dialect],
    ['encrypted', info.encrypted ? 'yes' : 'no'],
    ['label', info.label ?? 'none'],
    ['tags', describeTags(info.tags)],
    ['incarnation', String(stats.incarnation)],
    ['event loop lag', `${stats.eventLoopLagMs.toFixed(1)} ms`],
    ['packets', `${stats.packetsSent} sent, ${stats.packetsReceived} received`],
    ['bytes', `${stats.bytesSent} sent, ${stats.bytesReceived} received`],
    ['streams', `${stats.streamsOpened} opened, ${stats.streamsAccepted} accepted, ${stats.streamsRefused} refused`],
    ['packets over links', `${stats.linkPacketsSent} sent, ${stats.linkPacketsReceived} received`],
    ['queued broadcasts', String(stats.queuedBroadcasts)],
    ...topicFacts(stats.broadcasts),
    ...Object.entries(info.aggregates).map(([name, aggregate]) => [`mean ${name}`, describeAggregate(aggregate)]),
    ...info.handlers.map((handler) => [`handler ${handler.program}`, describeHandler(handler)]),
    ['suspicions', String(stats.suspicions)],
    ['refutations', String(stats.refutations)],
    ['dropped', dropped.length === 0 ? 'nothing' : dropped.join(', ')],
  ]
}

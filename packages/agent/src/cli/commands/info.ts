import { Command } from 'commander'
import type { BroadcastStats } from 'hearsay/unstable/admin'
import type { HandlerStats, InfoResponse } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { describeAggregate, describeTags } from '../output/describe.ts'

/** `hearsay info`. */
export function infoCommand(): Command {
  const command = new Command('info').description('show the agent’s configuration and counters').action(run)
  return examples(addClientOptions(command), ['hearsay info', 'hearsay info --json | jq .stats.bytesSent'])
}

async function run(options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.info()
  if (output.mode === 'json') output.json(response)
  else output.rows([], infoRows(response))
}

function topicRows(stats: BroadcastStats | undefined): string[][] {
  if (stats === undefined) return [['topics', 'disabled']]
  const { subscriptions, delivered, repaired, lost, buffered, missed, blockingSubscribers, blockedPublishes } = stats
  return [
    ['topics', `${subscriptions} subscribed, ${delivered} messages delivered, ${repaired} repaired, ${lost} lost`],
    [
      'slow local subscribers',
      `${buffered} messages queued, ${missed} missed, ${blockingSubscribers} subscribers blocking`,
    ],
    ['blocked by slow subscribers', `${blockedPublishes} messages`],
  ]
}

function describeHandler({ on, runs, failures, timeouts, waiting }: HandlerStats): string {
  return `${on}: ${runs} runs, ${failures} failed, ${timeouts} timed out, ${waiting} queued`
}

function describeRpc(rpc: InfoResponse['rpc']): string {
  if (rpc === null) return 'off'
  const { address, clients, rejected, lost } = rpc
  return `${address}, ${clients} clients, ${rejected} rejected, ${lost} records dropped for slow clients`
}

function infoRows(info: InfoResponse): string[][] {
  const { stats } = info
  const dropped = Object.entries(stats.dropped).map(([reason, count]) => `${reason} ${count}`)
  return [
    ['name', info.name],
    ['address', info.address],
    ['http', info.http],
    ['https', info.https],
    ['monitor', info.monitor],
    ['dns', info.dns],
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
    ['streams', `${stats.streamsOpened} opened, ${stats.streamsAccepted} accepted, ${stats.streamsRejected} rejected`],
    ['packets over TCP', `${stats.connectionPacketsSent} sent, ${stats.connectionPacketsReceived} received`],
    ['queued broadcasts', String(stats.queuedBroadcasts)],
    ...topicRows(stats.broadcasts),
    ...Object.entries(info.aggregates).map(([name, aggregate]) => [`mean ${name}`, describeAggregate(aggregate)]),
    ...info.handlers.map((handler) => [`handler ${handler.program}`, describeHandler(handler)]),
    ['suspicions', String(stats.suspicions)],
    ['refutations', String(stats.refutations)],
    ['dropped', dropped.length === 0 ? 'none' : dropped.join(', ')],
  ]
}

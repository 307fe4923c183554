// A client for the check `chaos`. It runs all workloads on one node, and takes commands as signals.
import { ShardingClient } from '../../features/ring/client.ts'
import { shardingPlugins } from '../../features/ring/workload.ts'
import { entryWriter } from '../../support/history-file.ts'
import { type ClientPlan, COMMANDS } from './client-plan.ts'
import { historyWriter } from './history.ts'
import type { StateObservation } from './state-history.ts'
import { StateWorkload } from './state-workload.ts'
import { TopicWorkload } from './topic-workload.ts'
import { createDataNode } from '../../support/data-node.ts'

const DAY_MS = 86_400_000
/** Long enough for any handover on an overloaded machine. */
const LEAVE_TIMEOUT_MS = 60_000
const HASTY_LEAVE_TIMEOUT_MS = 500

const plan = JSON.parse(process.argv[2] ?? '') as ClientPlan
const record = historyWriter(plan.historyPath)
const recordState = entryWriter<StateObservation>(plan.statePath)
const print = (line: string): void => void process.stdout.write(`${line}\n`)

let clockErrorMs = 0
const trueNow = Date.now
Date.now = () => trueNow() + clockErrorMs

// A fixed key is safe here: the namespaces are isolated.
const key = new Uint8Array(32).fill(1)
const { name, seeds, strict } = plan
const node = await createDataNode({ name, bind: '0.0.0.0', join: seeds, key, strict, plugins: shardingPlugins() })
node.on('warning', ({ code, message }) => print(`warning: ${code} ${message}`))
node.on('fail', (member) => print(`failed: ${member.name}`))
node.on('quarantine', (member) => print(`warning: QUARANTINE ${JSON.stringify(member)}`))

const openState = (): Promise<StateWorkload> =>
  StateWorkload.open(node, plan, (entry) => recordState(plan.client, entry))

async function serve(): Promise<void> {
  const topics = new TopicWorkload(node, plan.client, record)
  const state = await openState()
  const sharding = new ShardingClient(node, plan)
  sharding.start()
  await Promise.all([topics.start(), state.start()])
  const leave = (timeoutMs: number): Promise<unknown> => sharding.workload.leave(() => state.leave(timeoutMs))
  const actions: Record<keyof typeof COMMANDS, () => unknown> = {
    publishQuietly: topics.publishQuietly,
    snapshot() {
      state.snapshot()
      sharding.snapshot()
    },
    advanceClock: () => (clockErrorMs += DAY_MS),
    rewindClock: () => (clockErrorMs -= DAY_MS),
    async finish() {
      await Promise.all([topics.stop(), sharding.stop()])
      record({ type: 'finished' })
      await state.finish()
    },
    leave: () => Promise.all([topics.stop(), sharding.stop()]).then(() => leave(LEAVE_TIMEOUT_MS)),
    async leaveInHaste() {
      sharding.stop().catch(() => {}) // the leave rejects its calls
      await topics.stop()
      await leave(HASTY_LEAVE_TIMEOUT_MS)
    },
  }
  for (const [command, action] of Object.entries(actions))
    process.on(COMMANDS[command as keyof typeof COMMANDS], action)
  print('ready')
}

if (plan.isJob) await (await openState()).runJob(LEAVE_TIMEOUT_MS)
else await serve()

// A client for the check `chaos`. It runs the topic and state workloads on one node, and takes commands as signals.
import { createNode } from '../../packages/hearsay/src/index.ts'
import { type ClientPlan, COMMANDS } from './client-plan.ts'
import { historyWriter } from './history.ts'
import { stateWriter } from './state-history.ts'
import { StateWorkload } from './state-workload.ts'
import { TopicWorkload } from './topic-workload.ts'

const DAY_MS = 86_400_000
/** Long enough for any handover on an overloaded machine. */
const LEAVE_TIMEOUT_MS = 60_000
const HASTY_LEAVE_TIMEOUT_MS = 500

const plan = JSON.parse(process.argv[2] ?? '') as ClientPlan
const record = historyWriter(plan.historyPath)
const recordState = stateWriter(plan.statePath)
const print = (line: string): void => void process.stdout.write(`${line}\n`)

let clockErrorMs = 0
const trueNow = Date.now
Date.now = () => trueNow() + clockErrorMs

// A fixed key is safe here: the namespaces are isolated.
const node = await createNode({ name: plan.name, bind: '0.0.0.0', join: plan.seeds, key: new Uint8Array(32).fill(1) })
node.on('warning', ({ code, message }) => print(`warning: ${code} ${message}`))

const openState = (): Promise<StateWorkload> =>
  StateWorkload.open(node, plan, (entry) => recordState(plan.client, entry))

async function serve(): Promise<void> {
  const topics = new TopicWorkload(node, plan.client, record)
  const state = await openState()
  await Promise.all([topics.start(), state.start()])
  const actions: Record<keyof typeof COMMANDS, () => unknown> = {
    publishQuietly: topics.publishQuietly,
    snapshot: () => state.snapshot(),
    advanceClock: () => (clockErrorMs += DAY_MS),
    rewindClock: () => (clockErrorMs -= DAY_MS),
    async finish() {
      await topics.stop()
      record({ type: 'finished' })
      await state.finish()
    },
    leave: () => topics.stop().then(() => state.leave(LEAVE_TIMEOUT_MS)),
    leaveInHaste: () => topics.stop().then(() => state.leave(HASTY_LEAVE_TIMEOUT_MS)),
  }
  for (const [command, action] of Object.entries(actions))
    process.on(COMMANDS[command as keyof typeof COMMANDS], action)
  print('ready')
}

if (plan.isJob) await (await openState()).runJob(LEAVE_TIMEOUT_MS)
else await serve()

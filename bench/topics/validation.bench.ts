import { createNode, type TopicOptions } from 'hearsay'
import { crossValidation } from 'hearsay/plugins'
import { waitUntil } from '../../test/support/wait-until.ts'
import { cpuTimeOf } from '../support/cpu-time.ts'
import { summarize } from '../support/statistics.ts'

const ROUNDS = 3
const MESSAGES = 30_000
const BURST = 100
const NAMES = ['a', 'b', 'c']

type Options = Pick<TopicOptions, 'validate' | 'confirm'>

const validate = (): 'accept' => 'accept'
const MODES: Readonly<Record<string, { options: Options; hasPlugin: boolean }>> = {
  'without validate': { options: {}, hasPlugin: false },
  'with validate': { options: { validate }, hasPlugin: false },
  'with crossValidation': { options: { validate }, hasPlugin: true },
  'with a quorum of 2': { options: { validate, confirm: { quorum: 2, names: NAMES } }, hasPlugin: true },
}

// `npm run bench -- validation`: the CPU time per delivery, with one publisher and three subscribers in this process.
const rounds = new Map(Object.keys(MODES).map((label) => [label, [] as number[]]))
for (let round = 0; round <= ROUNDS; round++) {
  for (const [label, { options, hasPlugin }] of Object.entries(MODES)) {
    const time = await measure(options, hasPlugin)
    if (round > 0) rounds.get(label)?.push(time) // the first round warms up
  }
}
for (const [label, times] of rounds) process.stdout.write(`${label}: ${summarize(times).median.toFixed(1)} µs\n`)

async function measure(options: Options, hasPlugin: boolean): Promise<number> {
  const publisher = await createNode({ name: 'publisher', bind: '127.0.0.1:0' })
  const common = { bind: '127.0.0.1:0', join: publisher.address }
  const subscribers = await Promise.all(
    NAMES.map((name) => createNode({ ...common, name, plugins: hasPlugin ? [crossValidation()] : [] })),
  )
  let delivered = 0
  const topic = publisher.topic('bench')
  const handles = subscribers.map((node) => node.topic('bench', options).on('message', () => delivered++))
  await Promise.all([topic, ...handles].map((handle) => handle.ready({ minPeers: handle === topic ? 3 : 2 })))

  const payload = new Uint8Array(100)
  const time = await cpuTimeOf(async () => {
    for (let sent = BURST; sent <= MESSAGES; sent += BURST) {
      await Promise.all(Array.from({ length: BURST }, () => topic.publish(payload)))
      await waitUntil('the burst is delivered', () => delivered === sent * NAMES.length, { everyMs: 1 })
    }
  })
  await Promise.all([publisher, ...subscribers].map((node) => node.close()))
  return time / delivered
}

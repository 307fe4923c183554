import type { Load } from './pubsub/load.ts'
import { PUBSUB_PLAN, startTrial } from './pubsub/measure-pubsub.ts'
import { summarize } from '../support/statistics.ts'

const ROUNDS = 3
const LOADS: Readonly<Record<string, Pick<Load, 'pace' | 'publisher' | 'burst'>>> = {
  'one publisher, bursts of 32': { publisher: 0, burst: 32, pace: { inFlight: 1 } },
  'one publisher, 256 in flight': { publisher: 0, pace: { inFlight: 256 } },
  'one publisher, 32 in flight': { publisher: 0, pace: { inFlight: 32 } },
  'every node publishes, 32 in flight': { pace: { inFlight: 32 } },
  'one message per batch': { publisher: 0, pace: { inFlight: 1 } },
}

/**
 * `npm run bench -- signed-topics`: compares the deliveries per CPU second of topics in strict mode and of js-libp2p
 * GossipSub with StrictSign. Each runs 20 encrypted nodes in its own process, in interleaved rounds after a warm-up.
 */
const trials = [await startTrial('hearsay-strict', PUBSUB_PLAN), await startTrial('libp2p-signed', PUBSUB_PLAN)]
try {
  for (const [label, load] of Object.entries(LOADS)) {
    const rounds: { ours: number; theirs: number }[] = []
    let lost = 0
    for (let round = 0; round <= ROUNDS; round++) {
      const rates: number[] = []
      for (const trial of trials) {
        const stats = await trial.run({ ...load, bytes: 100, seconds: 3 })
        rates.push(1e6 / stats.cpuPerDelivery)
        lost += stats.lost
      }
      if (round > 0) rounds.push({ ours: rates[0] as number, theirs: rates[1] as number })
    }
    const ours = summarize(rounds.map((each) => each.ours)).median.toFixed(0)
    const theirs = summarize(rounds.map((each) => each.theirs)).median.toFixed(0)
    const ratio = summarize(rounds.map((each) => each.ours / each.theirs)).median.toFixed(1)
    process.stdout.write(`${label}: hearsay ${ours}, libp2p ${theirs} per CPU second; ratio ${ratio}; ${lost} lost\n`)
  }
} finally {
  await Promise.all(trials.map((trial) => trial.close()))
}

import { deriveSeed, ln, Rng } from 'hearsay-common'
import type { Measurement } from '../../experiment.ts'
import { meanOf } from '../../measure.ts'
import { SynchronousSpread } from '../../spreading/synchronous-spread.ts'
import type { LedgerCheck } from '../ledger-entry.ts'
import { exactly } from './figures.ts'
import { log2, measureRounds, pullLaw, pushLaw, pushPullLaw, type Rounds } from './rounds.ts'

const N = 1000

/** Simulates pull gossip, and compares the share of uninformed nodes with the formula in the source document. */
export const pullFormulaRun: LedgerCheck = {
  description: 'pull among 1000 nodes: the uninformed share after 20 rounds, simulated and from the claimed formula',
  run: (seed) => {
    const rounds = 20
    const left = meanOf(Array.from({ length: 300 }, (_, run) => shareLeft(deriveSeed(seed, run), rounds)))
    let formula = 1
    for (let k = 0; k < rounds; k++) formula *= 1 - 1 / N
    const figures = { 'share left, measured': left, 'share left, claimed': exactly(formula) }
    return { figures, verdict: Math.abs(formula - left.value) < 0.02 ? 'right' : 'wrong' }
  },
}

function shareLeft(seed: number, rounds: number): number {
  const rng = new Rng(seed)
  const spread = new SynchronousSpread({ n: N, calls: 'pull', random: () => rng.next() })
  spread.runToEnd(rounds)
  return 1 - spread.informed / N
}

/**
 * Checks that the number of gossip rounds is proportional to log n on a complete graph. For comparison, it also counts
 * the rounds on a ring graph.
 */
export const logarithmicRun: LedgerCheck = {
  description:
    'push among 250, 1000 and 4000 nodes: the rounds added by each fourfold increase; also push on a ring of 1000',
  run: (seed) => {
    const [small, middle, large] = [250, 1000, 4000].map((n) => meanRounds('push', n, seed)) as Triple
    const figures = {
      'rounds among 250': small,
      'rounds among 1000': middle,
      'rounds among 4000': large,
      'rounds on a ring of 1000': exactly(ringRounds(seed)),
    }
    const growth = (large.value - middle.value) / (middle.value - small.value)
    return { figures, verdict: Math.abs(growth - 1) < 0.3 ? 'right' : 'wrong' }
  },
}

type Triple = [Measurement, Measurement, Measurement]

function meanRounds(calls: 'push' | 'pull' | 'push-pull', n: number, seed: number): Measurement {
  return measureRounds({ n, calls, seed, runs: n > 1000 ? 60 : 200 }).rounds
}

/** Returns how many rounds push gossip takes on a ring, where each node knows only its two neighbors. */
function ringRounds(seed: number): number {
  const rng = new Rng(seed)
  const random = (): number => rng.next()
  const choose = (self: number, out: number[]): void => {
    out[0] = (self + (random() % 2 === 0 ? 1 : N - 1)) % N
  }
  return new SynchronousSpread({ n: N, calls: 'push', random, choose }).runToEnd()
}

/**
 * Checks that push needs at least log2 n rounds to inform every node, because the number of informed nodes at most
 * doubles each round.
 */
export const doublingRun: LedgerCheck = {
  description: 'push among 1000 nodes: rounds to inform every node, compared with log2 n and log2 n + ln n',
  run: (seed) => {
    const rounds = meanRounds('push', N, seed)
    const figures = { 'rounds, measured': rounds, 'log2 n': exactly(log2(N)), 'log2 n + ln n': exactly(pushLaw(N)) }
    return { figures, verdict: rounds.value >= log2(N) ? 'right' : 'wrong' }
  },
}

/** Checks that pull gossip takes a logarithmic number of rounds, with the constant factor that theory predicts. */
export const pullRoundsRun: LedgerCheck = {
  description: 'pull among 1000 nodes: rounds to inform every node, compared with log2 n + log2 ln n + 1',
  run: (seed) => {
    const rounds = meanRounds('pull', N, seed)
    const law = pullLaw(N) + 1
    const figures = { 'rounds, measured': rounds, 'log2 n + log2 ln n + 1': exactly(law) }
    return { figures, verdict: Math.abs(rounds.value - law) < 0.5 ? 'right' : 'wrong' }
  },
}

/** Checks that push gossip takes log2 n + ln n rounds plus a constant, which is within O(log n + log log n). */
export const pushFormRun: LedgerCheck = {
  description: 'push among 4000 nodes: rounds to inform every node, compared with log2 n + log2 ln n and log2 n + ln n',
  run: (seed) => {
    const rounds = meanRounds('push', 4000, seed)
    const withLogLog = pullLaw(4000)
    const withSecondLog = pushLaw(4000)
    const figures = {
      'rounds, measured': rounds,
      'log2 n + log2 ln n': exactly(withLogLog),
      'log2 n + ln n': exactly(withSecondLog),
    }
    return { figures, verdict: Math.abs(rounds.value - withSecondLog) < 2 ? 'right' : 'wrong' }
  },
}

/** Compares push-pull gossip with its theoretical result, with push-only gossip, and with pull-only gossip. */
export const pushPullRun: LedgerCheck = {
  description:
    'push, pull and push-pull among 1000 nodes: rounds to inform every node, compared with log3 n + log2 ln n',
  run: (seed) => {
    const [push, pull, both] = (['push', 'pull', 'push-pull'] as const).map((calls) =>
      meanRounds(calls, N, seed),
    ) as Triple
    const figures = {
      'rounds of push': push,
      'rounds of pull': pull,
      'rounds of push-pull': both,
      'log3 n + log2 ln n': exactly(pushPullLaw(N)),
    }
    const isBest = both.value < Math.min(push.value, pull.value) && Math.abs(both.value - pushPullLaw(N)) < 0.5
    return { figures, verdict: isBest ? 'right' : 'wrong' }
  },
}

/** Checks whether pull gossip starts slowly and finishes later than push gossip. */
export const pullIsSlowRun: LedgerCheck = {
  description:
    'push and pull among 1000 nodes: growth in one round from 10 informed nodes, and rounds to inform every node',
  run: (seed) => {
    const push = meanRounds('push', N, seed)
    const pull = meanRounds('pull', N, seed)
    const pushGrowth = earlyGrowth('push', seed)
    const pullGrowth = earlyGrowth('pull', seed)
    const figures = {
      'growth per round, push': pushGrowth,
      'growth per round, pull': pullGrowth,
      'rounds of push': push,
      'rounds of pull': pull,
    }
    const isSlow = pull.value > push.value || pullGrowth.value < 1.5
    return { figures, verdict: isSlow ? 'right' : 'wrong' }
  },
}

/**
 * Measures how fast a rumor spreads when 10 of 1000 nodes know it. With a single starting node, the result would be too
 * noisy.
 */
function earlyGrowth(calls: 'push' | 'pull', seed: number): Measurement {
  const informed = 10
  const growths = Array.from({ length: 200 }, (_, run) => {
    const rng = new Rng(deriveSeed(seed, 3, run))
    const spread = new SynchronousSpread({ n: N, calls, informed, random: () => rng.next() })
    spread.step()
    return spread.informed / informed
  })
  return meanOf(growths)
}

/** Checks that push sends n log n messages. */
export const pushMessagesRun: LedgerCheck = {
  description: 'push among 500 and 4000 nodes: transmissions per member, also divided by ln n',
  run: (seed) => {
    const [small, large] = pushMessages(seed)
    const figures = {
      'per member among 500': small,
      'per member among 4000': large,
      'per member / ln n among 500': exactly(small.value / ln(500)),
      'per member / ln n among 4000': exactly(large.value / ln(4000)),
    }
    const ratio = large.value / ln(4000) / (small.value / ln(500))
    return { figures, verdict: Math.abs(ratio - 1) < 0.1 ? 'right' : 'wrong' }
  },
}

/** Checks whether the transmissions are linear in the cluster size, either in total or per round. */
export const linearMessagesRun: LedgerCheck = {
  description: 'push among 500 and 4000 nodes: transmissions per member, in total and per round',
  run: (seed) => {
    const small = measureRounds({ n: 500, calls: 'push', seed, runs: 60 })
    const large = measureRounds({ n: 4000, calls: 'push', seed, runs: 60 })
    const perRound = ({ messagesPerMember, rounds }: Rounds): number => messagesPerMember.value / rounds.value
    const figures = {
      'per member among 500': small.messagesPerMember,
      'per member among 4000': large.messagesPerMember,
      'per member and round among 500': exactly(perRound(small)),
      'per member and round among 4000': exactly(perRound(large)),
    }
    if (large.messagesPerMember.value / small.messagesPerMember.value < 1.05) return { figures, verdict: 'right' }
    return { figures, verdict: perRound(large) / perRound(small) < 1.1 ? 'plausible' : 'wrong' }
  },
}

function pushMessages(seed: number): [Measurement, Measurement] {
  const measure = (n: number): Measurement => measureRounds({ n, calls: 'push', seed, runs: 60 }).messagesPerMember
  return [measure(500), measure(4000)]
}

import { ceilLog2, exp, ln } from 'hearsay-common'

/**
 * Returns the fraction of a large population that a rumor never reaches. A node stops with probability 1/k whenever it
 * calls an informed node. The result solves s = e^{-(k+1)(1-s)} (Demers et al. 1987, section 1.4).
 *
 * @example
 * rumorResidue(1) // 0.2032
 */
export function rumorResidue(k: number): number {
  return finalResidue(k + 1)
}

/**
 * Returns the fraction of the population that an epidemic never reaches. `r` is the reproduction number. The result is
 * the root s < 1 of s = e^{-r(1-s)}, or 1 if r ≤ 1.
 *
 * @example
 * finalResidue(3) // 0.0595
 */
export function finalResidue(r: number): number {
  if (r <= 1) return 1
  // Start left of the root, where s - e^{-r(1-s)} is negative and concave, so that Newton's method converges
  // monotonically.
  let s = exp(-r)
  for (let step = 0; step < 100; step++) {
    const e = exp(-r * (1 - s))
    const next = s - (s - e) / (1 - r * e)
    if (Math.abs(next - s) <= 1e-15 * next) return next
    s = next
  }
  return s
}

/**
 * Returns the fraction of nodes that a message reaches if every node forwards it once to `fanout` peers. It assumes
 * that the message does not die out early. The result solves x = 1 - e^{-fx} (Kermarrec, Massoulié, Ganesh,
 * "Probabilistic reliable dissemination in large-scale systems", TPDS 2003).
 *
 * @param fanout - To model packet loss, multiply the fanout by the fraction of calls that arrive.
 * @example
 * infectAndDieCoverage(3) // 0.9405
 */
export function infectAndDieCoverage(fanout: number): number {
  return 1 - finalResidue(fanout)
}

/**
 * Returns the probability that a message reaches all nodes if every node forwards it once to `fanout` peers: e^{-n
 * e^{-f}} (Kermarrec, Massoulié, Ganesh, TPDS 2003).
 *
 * @example
 * reachAllProbability(1000, 8) // 0.715
 */
export function reachAllProbability(nodes: number, fanout: number): number {
  return exp(-nodes * exp(-fanout))
}

/** Lower and upper bounds on an expected value, omitting o(1) terms. */
export interface Bounds {
  readonly min: number
  readonly max: number
}

/**
 * Returns bounds on the mean number of rounds that push gossip needs to reach all n nodes, starting from one node. The
 * lower bound is floor(log2 n) + ln n - 1.116, and the upper bound is ceil(log2 n) + ln n + 2.765 + o(1) (Doerr and
 * Künnemann, "Tight analysis of randomized rumor spreading in complete graphs", ANALCO 2014).
 *
 * @example
 * pushRoundsBounds(1024) // { min: 15.8, max: 19.7 }
 */
export function pushRoundsBounds(nodes: number): Bounds {
  const ceil = ceilLog2(nodes)
  const floor = ceilLog2(nodes + 1) - 1
  return { min: floor + ln(nodes) - 1.116, max: ceil + ln(nodes) + 2.765 }
}

/**
 * Estimates the mean number of rounds needed to spread a rumor from one node to n nodes. The estimate omits an additive
 * constant.
 *
 * Push takes log2 n + ln n (Pittel, "On spreading a rumor", 1987). Pull takes log2 n + log2 ln n, and push-pull takes
 * log3 n + log2 ln n (Karp et al. 2000: early rounds triple the informed nodes, and late rounds square the uninformed
 * fraction).
 *
 * @example
 * roundsEstimate('push', 1000) // 16.9
 */
export function roundsEstimate(mode: 'push' | 'pull' | 'push-pull', nodes: number): number {
  const last = mode === 'push' ? ln(nodes) : ln(ln(nodes)) / ln(2)
  return ln(nodes) / ln(mode === 'push-pull' ? 3 : 2) + last
}

import { randomInt } from 'hearsay-common'

/**
 * Simulates how many periods pass until a crashed member is first probed. Each member probes one random peer per period
 * (SWIM paper, section 3.1).
 */
export function randomFirstDetection(members: number, random: () => number): number {
  for (let period = 1; ; period++) {
    for (let member = 1; member < members; member++) if (randomInt(random, members - 1) === 0) return period
  }
}

/**
 * Samples the number of periods until a member probes a given peer. Assumes that probe targets are picked at random.
 */
export function randomWait(members: number, random: () => number): number {
  for (let period = 1; ; period++) if (randomInt(random, members - 1) === 0) return period
}

/** Returns the mean time until a failure is first detected with random probing: 1 / (1 − (1 − 1/(n−1))^(n−1)). */
export function meanOfRandom(members: number): number {
  return 1 / (1 - (1 - 1 / (members - 1)) ** (members - 1))
}

/**
 * Returns the mean time until a failure is first detected, with round-robin probing. Assumes that all members start
 * their probe cycles at the same time.
 */
export function meanOfRoundRobin(members: number): number {
  const others = members - 1
  let sum = 0
  for (let done = 0; done < others; done++) {
    for (let periods = 0; periods < 2 * others - done; periods++) sum += stillUnprobed(others, done, periods) ** others
  }
  return sum / others
}

function stillUnprobed(others: number, done: number, periods: number): number {
  const left = others - done
  return periods <= left ? 1 - periods / others : (done / others) * (1 - (periods - left) / others)
}

/** Three or more machines. */
import assert from 'node:assert/strict'
import { MINUTE, SECOND } from '../../simulation/whole-node/plan.ts'
import { codeOf, KEYS } from './counters.ts'
import type { Machine, Worker } from './site.ts'
import { type Scenario, VERDICT_MS, WAIT_MS } from './trial.ts'
import { recover, SILENCES } from './two-machines.ts'

const scenarios: Record<string, Scenario> = {
  async 'three machines: each is cut off from both others'(trial) {
    const machines = await trial.servers(['a', 'b', 'c'])
    for (const machine of machines) trial.isolate(machine)
    await trial.net.advance(MINUTE)
    await trial.refuses(machines)
    await recover(trial)
  },

  async 'three machines: two die at once, and an operator takes over'(trial) {
    const [a, b, c] = await trial.servers(['a', 'b', 'c'])
    trial.cutPower(a, b)
    await trial.net.advance(VERDICT_MS)
    await trial.refuses([c])
    await trial.stopLoad()
    await trial.net.settle((c.workers[0] as Worker).node.quorum.takeOver())
    await trial.ready([c])
    const { old, absent } = await trial.acceptLoss(c)
    assert.ok(old === 0 && absent > 0 && absent < KEYS.length, `${old} keys are old, and ${absent} are absent`)
    assert.ok(trial.losses > 0, 'no loss was reported')
    trial.startLoad()
    await trial.start(a, b)
    await trial.serves([a, b, c], MINUTE)
  },

  async 'three machines: one worker wakes from a pause'(trial) {
    const [a] = await trial.servers(['a', 'b', 'c'])
    const sleeper = a.workers[0] as Worker
    for (const pauseMs of [4 * SECOND, 8 * SECOND, 45 * SECOND]) {
      sleeper.takesRequests = false
      trial.net.pause(sleeper.node)
      await trial.net.advance(pauseMs)
      await trial.serves(trial.machines.slice(1))
      trial.net.resume(sleeper.node)
      assert.deepEqual(await trial.tryKeys(sleeper), [])
      await recover(trial)
      await trial.net.advance(10 * SECOND)
    }
  },
}

for (const [name, silence] of Object.entries(SILENCES)) {
  for (const victimName of ['a', 'c']) {
    scenarios[`three machines: ${victimName} loses its ${name}`] = async (trial) => {
      const [a, b, c] = await trial.servers(['a', 'b', 'c'])
      const [victim, other] = victimName === 'a' ? [a, c] : [c, a]
      await trial.undisturbed([b, other], WAIT_MS.silence, async () => {
        silence(trial, victim)
        await trial.net.advance(MINUTE)
      })
      await trial.refuses([victim])
      await recover(trial)
    }
  }

  scenarios[`five machines: two lose their ${name}`] = async (trial) => {
    const [a, b, ...majority] = await trial.servers(['a', 'b', 'c', 'd', 'e'])
    silence(trial, a, b)
    for (const waitMs of [45 * SECOND, 2 * MINUTE]) {
      await trial.net.advance(waitMs)
      await trial.refuses([a, b])
      await trial.ready(majority, 0)
      const codes = (await trial.tryKeys(majority[0].workers[0] as Worker)).map(codeOf)
      assert.deepEqual(new Set(codes), new Set(['ERR_UNAVAILABLE']), 'the keys of the minority must be unavailable')
      assert.ok(codes.length < KEYS.length, `${codes.length} of ${2 * KEYS.length} calls have failed`)
    }
    await recover(trial)
  }

  for (const order of ['ab', 'dc', 'bd']) {
    scenarios[`four machines: ${order.split('').join(' and then ')} lose their ${name}`] = async (trial) => {
      let rest: Machine[] = await trial.servers(['a', 'b', 'c', 'd'])
      for (const victim of order
        .split('')
        .map((letter) => rest.find((machine) => machine.name === letter) as Machine)) {
        rest = rest.filter((machine) => machine !== victim)
        await trial.undisturbed(rest, WAIT_MS.silence, async () => {
          silence(trial, victim)
          await trial.net.advance(MINUTE)
        })
        await trial.refuses([victim])
      }
      await recover(trial)
    }
  }
}

/** The scenarios, by name. */
export const MORE_MACHINES: Readonly<Record<string, Scenario>> = scenarios

/** Machines that return: late, renamed, or with a disk that is old, empty, cloned or foreign. */
import assert from 'node:assert/strict'
import { MemoryDisk } from '../../../packages/hearsay/src/testing/index.ts'
import { MINUTE, SECOND } from '../../simulation/whole-node/plan.ts'
import { Counters } from './counters.ts'
import type { Machine, Worker } from './site.ts'
import { type Scenario, type Trial, VERDICT_MS } from './trial.ts'
import { recover } from './two-machines.ts'

const DAY = 24 * 60 * MINUTE

/** Asserts that a machine answers no call during three minutes and a day. */
async function waits(trial: Trial, machine: Machine, message?: RegExp): Promise<void> {
  await trial.tryKeys(machine.workers[0] as Worker)
  await trial.net.advance(2 * MINUTE)
  await trial.refuses([machine], message)
  await trial.skip(DAY)
  await trial.net.advance(MINUTE)
  await trial.refuses([machine], message)
}

function takeOver(trial: Trial, { workers }: Machine): Promise<unknown> {
  return trial.net.settle((workers[0] as Worker).node.quorum.takeOver())
}

const scenarios: Record<string, Scenario> = {
  async 'an outage is followed by a kill of the tie-breaker'(trial) {
    const [a, b] = await trial.servers(['a', 'b'])
    trial.isolate(a)
    await trial.net.advance(VERDICT_MS)
    await trial.serves([a])
    trial.kill(a.workers)
    trial.net.heal()
    await waits(trial, b)
    await recover(trial)
  },

  async 'a kill of the tie-breaker is followed by an outage'(trial) {
    const [a, b] = await trial.servers(['a', 'b'])
    trial.kill(a.workers)
    await trial.net.advance(SECOND)
    trial.isolate(a)
    await trial.start(a)
    await trial.serves([b])
    await waits(trial, a)
    await trial.serves([b])
    await recover(trial)
  },

  async 'two clusters of one machine each meet'(trial) {
    const [a] = await trial.servers(['a'])
    const own = trial.counters
    await trial.stopLoad()
    const b = await trial.add('b', { join: ['a', 'b'] })
    trial.isolate(b)
    await trial.start(b)
    await trial.net.advance(MINUTE)
    await trial.refuses([b], /hearsay bootstrap/)
    const foreign = (trial.counters = new Counters())
    b.workers[0]?.node.bootstrap()
    await trial.serves([b])
    trial.counters = own
    trial.net.heal()
    await trial.net.settle((b.workers[0] as Worker).node.join((a.workers[0] as Worker).node.address))
    await trial.net.advance(MINUTE)
    await trial.serves([a])
    await trial.refuses([b], /another cluster/, 'ERR_FOREIGN_CLUSTER')

    // The loser has kept its files.
    trial.isolate(b)
    trial.kill(b.workers)
    trial.counters = foreign
    await trial.start(b)
    await trial.serves([b], MINUTE)
  },

  async 'a new machine founds no cluster while its seeds are off'(trial) {
    const [a, b] = await trial.servers(['a', 'b'])
    trial.cutPower(a)
    trial.kill(b.workers)
    const c = await trial.add('c', { join: ['a', 'b', 'c'] })
    await trial.start(c)
    await waits(trial, c, /hearsay bootstrap/)
    await recover(trial)
  },
}

// Around the end of the lease, the kill may or may not count as proven in time. Either way, no answer may be wrong.
for (const outageMs of [2000, 4000, 4600, 5200, 6000]) {
  scenarios[`an outage of ${outageMs} ms ends with a kill of the tie-breaker`] = async (trial) => {
    const [a, b] = await trial.servers(['a', 'b'])
    trial.isolate(a)
    await trial.net.advance(outageMs)
    trial.kill(a.workers)
    trial.net.heal()
    await trial.net.advance(VERDICT_MS)
    await trial.tryKeys(b.workers[0] as Worker)
    trial.isolate(a)
    await trial.start(a)
    await trial.net.advance(VERDICT_MS)
    await trial.tryKeys(a.workers[0] as Worker)
    await recover(trial)
  }
}

for (const order of ['ab', 'ba', 'abc', 'cba', 'bca']) {
  for (const delayMs of [SECOND, 2 * MINUTE]) {
    scenarios[`all lose their power, and boot as ${order}, ${delayMs / SECOND} s apart`] = async (trial) => {
      const machines = await trial.servers(order.split('').sort())
      trial.cutPower(...machines)
      for (const [i, name] of order.split('').entries()) {
        const machine = machines.find((other) => other.name === name) as Machine
        await trial.net.advance(delayMs)
        const back = machines.filter(({ workers }) => workers.length > 0)
        if (delayMs > MINUTE && i === 1) await trial.refuses(back)
        if (delayMs > MINUTE && i === 2) await trial.serves(back, 0)
        await trial.start(machine)
      }
      await recover(trial)
    }
  }
}

for (const firstName of ['a', 'b']) {
  const pair = async (trial: Trial): Promise<[first: Machine, second: Machine]> => {
    const [a, b] = await trial.servers(['a', 'b'])
    return firstName === 'a' ? [a, b] : [b, a]
  }

  scenarios[`${firstName} returns with an old disk, while the current one is down`] = async (trial) => {
    const [old, current] = await pair(trial)
    trial.kill(old.workers)
    await trial.net.advance(10 * SECOND)
    trial.cutPower(old)
    await trial.serves([current])
    await trial.shutDown(current)
    await trial.start(old)
    await waits(trial, old)
    await recover(trial)
  }

  for (const gapMs of [0, 5, 50, SECOND]) {
    scenarios[`${firstName} stops cleanly ${gapMs} ms before the other, and starts first`] = async (trial) => {
      const [first, second] = await pair(trial)
      const { workers } = first
      for (const worker of workers) worker.takesRequests = false
      const leaving = Promise.all(workers.map(({ node }) => node.leave()))
      await trial.net.advance(gapMs)
      await trial.tryKeys(second.workers[0] as Worker)
      await trial.stop(second.workers)
      await trial.net.settle(leaving)
      trial.kill(workers)
      await trial.start(first)
      await trial.net.advance(2 * MINUTE)
      await trial.tryKeys(first.workers[0] as Worker)
      await recover(trial)
    }
  }

  scenarios[`${firstName} stops cleanly, and takes over after the other has died`] = async (trial) => {
    const [stopped, other] = await pair(trial)
    await trial.stopLoad()
    await trial.stop(stopped.workers)
    await trial.net.advance(3 * SECOND)
    trial.cutPower(other)
    await trial.start(stopped)
    await trial.net.advance(MINUTE)
    await trial.refuses([stopped])
    assert.equal(trial.losses, 0, 'a loss was reported before the takeover')
    await takeOver(trial, stopped)
    await trial.serves([stopped])
    // If its vote has recorded a view without it, it knows that the other may have changed its keys, and must say so.
    assert.ok(trial.losses <= stopped.workers.length, `the takeover has caused ${trial.losses} reports`)
    trial.losses = 0
    await recover(trial)
  }

  scenarios[`both disks are restored from copies of stopped machines, ${firstName} first`] = async (trial) => {
    const machines = await pair(trial)
    const backups = new Map<Machine, MemoryDisk>()
    await trial.stopLoad()
    for (const machine of machines) {
      await trial.stop(machine.workers)
      backups.set(machine, (machine.disk as MemoryDisk).clone())
      await trial.start(machine)
      await trial.ready(machines)
      await trial.net.advance(10 * SECOND)
    }
    trial.cutPower(...machines)
    for (const [machine, disk] of backups) machine.disk = disk
    await recover(trial)
  }

  scenarios[`${firstName} takes over and dies, and then the other takes over`] = async (trial) => {
    const [first, second] = await pair(trial)
    await trial.stopLoad()
    trial.cutPower(second)
    await trial.net.advance(VERDICT_MS)
    for (let i = 0; i < 2; i++) await takeOver(trial, first) // the second takeover must win against any number
    await trial.serves([first])
    trial.cutPower(first)
    await trial.start(second)
    await trial.net.advance(MINUTE)
    await takeOver(trial, second)
    await trial.ready([second])
    await trial.acceptLoss(second)
    for (let i = 0; i < 2; i++) await trial.serves([second])
    await recover(trial)
    assert.ok(trial.warnings.some(({ machine, message }) => machine === first && message.includes('taken over')))
  }

  scenarios[`${firstName} takes over again with a quorum, after the other has taken over`] = async (trial) => {
    const [first, second] = await pair(trial)
    await trial.stopLoad()
    trial.cutPower(first, second)
    for (const machine of [first, second, first]) {
      await trial.start(machine)
      await trial.net.advance(MINUTE)
      await takeOver(trial, machine)
      await trial.ready([machine])
      await trial.acceptLoss(machine)
      for (let i = 0; i < 2; i++) await trial.serves([machine])
      trial.cutPower(machine)
    }
    await recover(trial)
  }

  scenarios[`${firstName} returns with an empty disk under its old name`] = async (trial) => {
    const [wiped, other] = await pair(trial)
    await trial.shutDown(wiped)
    wiped.disk = new MemoryDisk(() => trial.net.now)
    await trial.stop(other.workers)
    await trial.start(wiped)
    await waits(trial, wiped, /hearsay bootstrap/)
    await recover(trial)
  }

  scenarios[`${firstName} loses its power and its disk, while the other runs`] = async (trial) => {
    const [wiped, other] = await pair(trial)
    trial.cutPower(wiped)
    wiped.disk = new MemoryDisk(() => trial.net.now)
    await trial.net.advance(20 * SECOND)
    await trial.start(wiped)
    if (firstName === 'a') {
      await trial.net.advance(2 * MINUTE)
      await trial.refuses([wiped, other])
      await takeOver(trial, other)
    }
    await recover(trial)
  }

  scenarios[`a clone of the disk of ${firstName} starts beside it`] = async (trial) => {
    const [original, other] = await pair(trial)
    const disk = (original.disk as MemoryDisk).clone()
    await trial.net.advance(5 * SECOND)
    const clone = await trial.add('clone', { disk })
    await trial.undisturbed([original, other], 8 * SECOND, async () => {
      await trial.start(clone)
      await trial.tryKeys(clone.workers[0] as Worker)
      await trial.net.advance(MINUTE)
    })
    await trial.serves([clone], 0)
    assert.deepEqual(trial.votersOf(original), ['a', 'b', 'clone'])
    assert.ok(
      disk.list().some((path) => /^\/data\/copied-\d+\/machine$/.test(path)),
      'the copied files are not kept',
    )
    trial.isolate(clone)
    await trial.net.advance(MINUTE)
    await trial.serves([original, other])
    await trial.refuses([clone])
    await recover(trial)
  }

  scenarios[`${firstName} is restored from a snapshot, while the other runs`] = async (trial) => {
    const [restored] = await pair(trial)
    const snapshot = (restored.disk as MemoryDisk).clone()
    await trial.net.advance(10 * SECOND)
    await trial.shutDown(restored)
    restored.disk = snapshot
    await trial.start(restored)
    await trial.tryKeys(restored.workers[0] as Worker)
    await recover(trial)
  }
}

for (const names of [['a'], ['a', 'b'], ['a', 'b', 'c']]) {
  scenarios[`the disks of ${names.join(', ')} return under new names and addresses`] = async (trial) => {
    const before = await trial.servers(names)
    trial.cutPower(...before)
    trial.machines.length = 0
    // The new names sort the other way around.
    const renamed = ['z', 'y', 'x'].slice(0, names.length)
    trial.seeds = renamed
    for (const [i, { disk }] of before.entries()) await trial.add(renamed[i] as string, { disk })
    await recover(trial)
    await trial.net.advance(10 * SECOND)
    assert.deepEqual(trial.votersOf(trial.machines[0] as Machine), renamed)
  }
}

/** The scenarios, by name. */
export const RETURNS: Readonly<Record<string, Scenario>> = scenarios

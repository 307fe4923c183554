import { setTimeout as sleep } from 'node:timers/promises'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { describe, expect, it } from 'vitest'
import { PausableClock, TimerDriver } from './timer-driver.ts'

function block(ms: number): void {
  const until = performance.now() + ms
  while (performance.now() < until) {
    // busy-wait to block the event loop
  }
}

interface Seen {
  readonly fired: number[]
  readonly lags: number[]
}

function driver(clock?: PausableClock): { driver: TimerDriver; seen: Seen } {
  const seen: Seen = { fired: [], lags: [] }
  const target = {
    onTimer: (kind: number) => seen.fired.push(kind),
    onLag: (ms: number) => seen.lags.push(ms),
  }
  const timers = new TimerDriver(clock)
  timers.start({ ...target, onError: (error) => expect.unreachable(String(error)) })
  return { driver: timers, seen }
}

describe('PausableClock', () => {
  it('excludes the time for which it was paused', () => {
    let real = 1000
    const clock = new PausableClock(() => real)
    real += 50
    expect(clock.now()).toBe(50)
    real += 2000
    expect(clock.pauseAt(60)).toBe(1990)
    expect(clock.now()).toBe(60)
    real += 5
    clock.resume()
    expect(clock.now()).toBe(60)
    real += 10
    expect(clock.now()).toBe(70)
  })
})

describe('TimerDriver', () => {
  it('does not wake up for a timeout that a datagram has cleared', async () => {
    let reads = 0
    const { driver: timers, seen } = driver(new PausableClock(() => (reads++, 0)))
    const timeout = timers.setTimer(5, 1, 0)
    timers.setTimer(60_000, 2, 0)
    timers.handleDatagram(() => timers.clearTimer(timeout))
    const before = reads
    await sleep(30)
    expect([reads - before, seen.fired]).toEqual([0, []])
    timers.close()
  })

  it('fires timers in order', async () => {
    let real = 0
    const { driver: timers, seen } = driver(new PausableClock(() => real))
    timers.setTimer(30, 3, 0)
    timers.setTimer(10, 1, 0)
    timers.clearTimer(timers.setTimer(15, 9, 0))
    timers.setTimer(20, 2, 0)
    real = 10
    await waitUntil('the first timer fires', () => seen.fired.length > 0)
    expect(seen.fired).toEqual([1])
    real = 30
    await waitUntil('the last timer fires', () => seen.fired.includes(3))
    expect(seen.fired).toEqual([1, 2, 3])
    timers.close()
  })

  it('supports delays beyond the setTimeout limit', async () => {
    const { driver: timers, seen } = driver()
    const warnings: string[] = []
    const onWarning = ({ name }: Error): void => void warnings.push(name)
    process.on('warning', onWarning)
    timers.setTimer(0x80000000, 1, 0)
    await sleep(30)
    process.off('warning', onWarning)
    expect([seen, warnings]).toEqual([{ fired: [], lags: [] }, []])
    timers.close()
  })

  it('reports a blocked event loop and excludes the stall from the clock', async () => {
    const { driver: timers, seen } = driver()
    timers.setTimer(20, 1, 0)
    const startedAt = performance.now()
    const before = timers.now()
    block(400)
    await waitUntil('the timer fires', () => seen.fired.length > 0)
    const counted = timers.now() - before
    expect(seen.lags).toHaveLength(1)
    expect(seen.lags[0]).toBeGreaterThan(300)
    expect(performance.now() - startedAt - counted).toBeGreaterThan(300)
    timers.close()
  })

  it('keeps now() constant while an input is being handled', () => {
    const { driver: timers } = driver()
    const times: number[] = []
    timers.handleInput(() => {
      times.push(timers.now())
      block(20)
      times.push(timers.now())
    })
    expect(times[1]).toBe(times[0])
    expect(timers.now()).toBeGreaterThan(times[0] as number)
    timers.close()
  })

  it('does not call the target from now(), which layers use in the middle of their work', async () => {
    const { driver: timers, seen } = driver()
    timers.setTimer(0, 1, 0)
    block(100)
    timers.now()
    expect(seen.lags).toEqual([])
    await waitUntil('the timer fires', () => seen.fired.length > 0)
    expect(seen.lags).toHaveLength(1)
    timers.close()
  })

  it('never moves time backwards', async () => {
    const { driver: timers, seen } = driver()
    const times: number[] = []
    timers.setTimer(20, 1, 0)
    for (const ms of [30, 0, 400]) {
      block(ms)
      times.push(timers.now())
    }
    await waitUntil('the timer fires', () => seen.fired.length > 0)
    times.push(timers.now())
    expect(times).toEqual(times.toSorted((a, b) => a - b))
    expect(seen.lags).toHaveLength(1)
    timers.close()
  })

  it('reads pending input before it fires a late timer', async () => {
    const { driver: timers, seen } = driver()
    timers.setTimer(20, 1, 0)
    const order: string[] = []
    block(200)
    setImmediate(() => {
      timers.handleInput(() => {}) // a packet from the socket buffer
      order.push(`input, ${seen.fired.length} fired`)
    })
    await waitUntil('the timer fires', () => seen.fired.length > 0)
    expect(order).toEqual(['input, 0 fired'])
    expect(seen.fired).toEqual([1])
    timers.close()
  })

  it('reads the datagram backlog but does not wait for new traffic', async () => {
    const { driver: timers, seen } = driver()
    timers.setTimer(20, 1, 0)
    const fired: number[] = []
    const turn = (datagrams: number): void => {
      for (let i = 0; i < datagrams; i++) timers.handleDatagram(() => {})
      fired.push(seen.fired.length)
      if (fired.length < 12) setImmediate(turn, fired.length < 6 ? 32 : 31) // full turns, then partial ones
    }
    block(200)
    setImmediate(turn, 32)
    await waitUntil('all turns have run', () => fired.length === 12)
    expect(fired.slice(0, 6)).toEqual([0, 0, 0, 0, 0, 0])
    expect(fired.at(-1)).toBe(1)
    timers.close()
  })

  it('detects a stall from a packet that arrives before the timer', async () => {
    const { driver: timers, seen } = driver()
    timers.setTimer(20, 1, 0)
    block(200)
    timers.handleInput(() => {})
    expect(seen.lags).toHaveLength(1)
    expect(seen.fired).toEqual([])
    await waitUntil('the timer fires', () => seen.fired.length > 0)
    expect(seen.fired).toEqual([1])
    timers.close()
  })
})

describe('TimerDriver.afterCallback()', () => {
  it('runs at the end of an input or a timer, and a tick later for the application', async () => {
    const timers = new TimerDriver()
    const log: string[] = []
    const act = (name: string) => {
      timers.afterCallback(() => timers.afterCallback(() => log.push(`after ${name}`)))
      log.push(name)
    }
    timers.start({ onTimer: () => act('timer'), onLag: () => {}, onError: (error) => log.push(String(error)) })
    timers.handleInput(() => {
      timers.afterCallback(() => expect.unreachable())
      act('input')
    })
    expect(log.splice(0)).toEqual(['input', expect.stringContaining('not to be reached'), 'after input'])
    act('application')
    timers.reportLag()
    expect(log).toEqual(['application'])
    timers.setTimer(1, 0, 0)
    await waitUntil('the timer fires', () => log.length === 4)
    expect(log).toEqual(['application', 'after application', 'timer', 'after timer'])
    timers.close()
  })
})

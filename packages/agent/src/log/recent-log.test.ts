import { describe, expect, it } from 'vitest'
import { RecentLog } from './recent-log.ts'

/** Returns the messages that a new reader receives, and the number that it missed. */
async function read(
  log: RecentLog,
  level: 'debug' | 'warn',
  write: () => void = () => {},
): Promise<[string[], number]> {
  const end = new AbortController()
  let lost = 0
  const lines = log.read({ signal: end.signal, level, onLost: () => lost++ })
  write()
  end.abort() // buffered lines are still delivered
  const messages: string[] = []
  for await (const { message } of lines) messages.push(message)
  return [messages, lost]
}

describe('RecentLog', () => {
  it('yields retained lines, then new ones, filtered by level', async () => {
    const log = new RecentLog(undefined)
    log.debug({}, 'a')
    log.error({}, 'b')
    const write = (): void => {
      log.warn({}, 'c')
      log.info({}, 'd')
    }
    expect(await read(log, 'debug', write)).toEqual([['a', 'b', 'c', 'd'], 0])
    expect(await read(log, 'warn')).toEqual([['b', 'c'], 0])
  })

  it('forwards every line to the wrapped logger', () => {
    const passed: string[] = []
    const note = (level: string) => (fields: object, message: string) =>
      void passed.push(`${level} ${message} ${JSON.stringify(fields)}`)
    const log = new RecentLog({ debug: note('debug'), info: note('info'), warn: note('warn'), error: note('error') })
    log.info({ n: 1 }, 'hello')
    log.debug({}, 'detail')
    expect(passed).toEqual(['info hello {"n":1}', 'debug detail {}'])
  })

  it('retains 512 lines, and drops and counts the oldest for a slow reader', async () => {
    const log = new RecentLog(undefined)
    const write = (count: number) => (): void => {
      for (let i = 0; i < count; i++) log.info({}, String(i))
    }
    write(2000)()
    const [kept, lost] = await read(log, 'debug')
    expect([kept.length, kept[0], lost]).toEqual([512, '1488', 0])
    expect((await read(log, 'debug', write(100)))[1]).toBe(100)
  })
})

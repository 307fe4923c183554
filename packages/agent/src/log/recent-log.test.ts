import { describe, expect, it } from 'vitest'
import { RecentLog } from './recent-log.ts'

/** The messages that a reader gets that comes now, and what it missed. */
async function read(
  log: RecentLog,
  level: 'debug' | 'warn',
  write: () => void = () => {},
): Promise<[string[], number]> {
  const end = new AbortController()
  let lost = 0
  const lines = log.read({ signal: end.signal, level, onLost: () => lost++ })
  write()
  end.abort() // what waits is still read
  const messages: string[] = []
  for await (const { message } of lines) messages.push(message)
  return [messages, lost]
}

describe('a log that keeps its last lines', () => {
  it('gives them to whoever comes, then what is written, from a level on', async () => {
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

  it('passes every line on to the logger that it stands before', () => {
    const passed: string[] = []
    const note = (level: string) => (fields: object, message: string) =>
      void passed.push(`${level} ${message} ${JSON.stringify(fields)}`)
    const log = new RecentLog({ debug: note('debug'), info: note('info'), warn: note('warn'), error: note('error') })
    log.info({ n: 1 }, 'hello')
    log.debug({}, 'detail')
    expect(passed).toEqual(['info hello {"n":1}', 'debug detail {}'])
  })

  it('keeps 512, and lets a reader that does not read miss the oldest, counted', async () => {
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

import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { describe, expect, it, onTestFinished } from 'vitest'

/** The module is untyped JavaScript, because it runs before anything is installed. */
interface RunCommand {
  parseResult: (name: string, output: string, code: number) => object
  runCommand: (name: string, command: string[], options: { timeoutMs?: number }) => Promise<object | undefined>
}

const path: string = './run-command.mjs'
const { parseResult, runCommand } = (await import(path)) as RunCommand

describe('the result of a command', () => {
  it('has the last counts and the failures that the command printed', () => {
    const output = '9 passed, 0 failed\nFAILED a > b: c\n3 passed, 1 failed, 2 skipped\n'
    expect(parseResult('test', output, 1)).toEqual({ passed: 3, failed: 1, skipped: 2, failures: ['FAILED a > b: c'] })
  })

  it('depends on the exit code if the command printed no counts', () => {
    expect(parseResult('build', '', 0)).toEqual({ passed: 0, failed: 0, skipped: 0, failures: [] })
    expect(parseResult('build', '', 2)).toMatchObject({ failed: 1, failures: ['FAILED build: exited with code 2'] })
  })

  it('is undefined if the timeout cuts the command off', async () => {
    const command = [process.execPath, '--eval', 'setInterval(() => {}, 1000)']
    expect(await runCommand('hang', command, { timeoutMs: 1 })).toBeUndefined()
  })
})

it('kills what a command leaves behind, even in another process group', async (context) => {
  if (process.platform !== 'linux') context.skip('only Linux shows the environment of other processes')
  const server = createServer()
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  // The grandchild lives as long as its connection. The command ends once the grandchild has connected.
  const grandchild = `net.connect(${(server.address() as AddressInfo).port}, '127.0.0.1', () => console.log())`
  const script = `child_process.spawn(process.execPath, ['--eval', process.argv[1]], { detached: true })
    .stdout.once('data', () => process.exit())`
  const closed = once(server, 'connection').then(([socket]) => once((socket as Socket).resume(), 'close'))
  expect(await runCommand('leak', [process.execPath, '--eval', script, grandchild], {})).toMatchObject({ failed: 0 })
  await closed
})

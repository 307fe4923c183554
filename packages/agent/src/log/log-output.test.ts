import { writeSync } from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { hideField } from '../../../../test/support/hide-field.ts'
import { LogOutput } from './log-output.ts'

vi.mock('node:fs', async (original) => ({
  ...(await original<object>()),
  writeSync: vi.fn((_fd: number, bytes: Buffer) => bytes.length),
}))

// The standard error of a test's process is a pipe.
it.each([true, false])('writes a line, in non-blocking mode if it can (has `_handle`: %s)', (hasField) => {
  const setBlocking = vi.spyOn(Reflect.get(process.stderr, '_handle') as { setBlocking(): void }, 'setBlocking')
  onTestFinished(() => setBlocking.mockRestore())
  if (!hasField) hideField('_handle')
  new LogOutput(() => '').write(`${hasField}\n`)
  expect(writeSync).toHaveBeenLastCalledWith(2, Buffer.from(`${hasField}\n`))
  expect(setBlocking.mock.calls).toEqual(hasField ? [[false]] : [])
})

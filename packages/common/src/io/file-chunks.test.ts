import { describe, expect, it } from 'vitest'
import { MemoryDisk } from '../../../hearsay/src/testing/index.ts'
import { readFileChunks, writeFileAtomically } from './file-chunks.ts'

describe('writeFileAtomically()', () => {
  it('keeps the old contents if the power is cut before it has resolved', async () => {
    const disk = new MemoryDisk()
    disk.writeFile('/file', Uint8Array.of(1))
    const writing = writeFileAtomically(disk.mount().files, '/file', 0, async (write) => {
      await write(Uint8Array.of(2))
      disk.cutPower()
    })
    await expect(writing).rejects.toMatchObject({ code: 'ERR_FILE' })
    expect([disk.list(), disk.readFile('/file')]).toEqual([['/file'], Uint8Array.of(1)])
  })
})

describe('readFileChunks()', () => {
  it.each([0, 262_144, 262_145])('reads all of %i bytes', async (size) => {
    const disk = new MemoryDisk()
    disk.writeFile('/file', new Uint8Array(size))
    let bytes = 0
    for await (const chunk of readFileChunks(disk.mount().files, '/file')) bytes += chunk.length
    expect(bytes).toBe(size)
  })
})

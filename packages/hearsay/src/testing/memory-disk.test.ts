import { decodeUtf8, encodeUtf8 } from 'hearsay-common'
import type { FileSystem } from 'hearsay-common/io'
import { describe, expect, it } from 'vitest'
import { written } from '../../../../test/support/storage-contract.ts'
import { MemoryDisk } from './memory-disk.ts'

function textOf(disk: MemoryDisk, path: string): string | undefined {
  const bytes = disk.readFile(path)
  return bytes && decodeUtf8(bytes, 0, bytes.length)
}

async function append(files: FileSystem, path: string, text: string, isSynced: boolean): Promise<void> {
  const file = await files.open(path, 'a')
  await file.write(encodeUtf8(text))
  if (isSynced) await file.sync()
  await file.close()
}

describe('MemoryDisk', () => {
  it('reads, writes and truncates sparse files across pages', async () => {
    const file = await new MemoryDisk().mount().files.open('sparse', 'w+')
    await file.truncate(1_000_000)
    await file.write(Uint8Array.of(1, 2, 3), 4095)
    expect(await file.stat()).toMatchObject({ size: 1_000_000, allocatedBytes: 8192 })
    await file.truncate(4097)
    await file.truncate(4099)
    const buffer = new Uint8Array(6).fill(9)
    expect(await file.read(buffer, 4094)).toBe(5)
    expect([...buffer]).toEqual([0, 1, 2, 0, 0, 9])
  })

  it('fails with the error codes of node:fs', async () => {
    const disk = new MemoryDisk()
    disk.writeFile('/data/a', 'a')
    const mount = disk.mount()
    const { files } = mount
    await expect(files.open('/data/b', 'r')).rejects.toMatchObject({ code: 'ENOENT' })
    await expect(files.open('data/x/../a', 'wx')).rejects.toMatchObject({ code: 'EEXIST' })
    await expect(files.open('/data', 'w')).rejects.toMatchObject({ code: 'EISDIR' })
    await expect((await files.open('/data/a', 'r')).write(Uint8Array.of(1))).rejects.toMatchObject({ code: 'EBADF' })
    const free = disk.fill(1)
    await expect(append(files, '/data/a', 'bc', false)).rejects.toMatchObject({ code: 'ENOSPC' })
    free()
    await append(files, '/data/a', 'bc', false)
    mount.unmount()
    await expect(files.remove('/data/a')).rejects.toMatchObject({ code: 'EIO' })
    expect(textOf(disk, '/data/a')).toBe('abc')
  })

  it('refuses writes and commits while it fails, but not reads', async () => {
    const disk = new MemoryDisk()
    const { files, openStorage } = disk.mount()
    const failures: Error[] = []
    const storage = await openStorage('db', (error) => failures.push(error))
    await append(files, '/log', 'a', true)
    const repair = disk.fail()
    await expect(append(files, '/log', 'b', false)).rejects.toMatchObject({ code: 'EIO' })
    await expect((await files.open('/log', 'r')).sync()).rejects.toMatchObject({ code: 'EIO' })
    storage.write([['a', Uint8Array.of(1)]], () => expect.unreachable())
    await storage.close?.()
    expect(failures).toMatchObject([{ code: 'ERR_FILE' }])
    expect(files.readFileSync('/log')).toHaveLength(1)
    repair()
    await append(files, '/log', 'c', true)
    expect(textOf(disk, '/log')).toBe('ac')
  })

  it('loses unsynced data and renames in a power cut', async () => {
    const disk = new MemoryDisk()
    const { files } = disk.mount()
    await append(files, '/log', 'synced', true)
    await append(files, '/log', ', unsynced', false)
    await append(files, '/new', 'unsynced', false)
    for (const folder of ['/kept', '/lost']) {
      await append(files, `${folder}/temporary`, 'synced', true)
      await files.rename(`${folder}/temporary`, `${folder}/final`)
    }
    await files.syncFolderOf('/kept/final')
    disk.cutPower()
    expect(disk.list()).toEqual(['/kept/final', '/log', '/lost/temporary'])
    expect(textOf(disk, '/log')).toBe('synced')
  })

  it('clones its files and committed records while it is in use', async () => {
    const disk = new MemoryDisk()
    const storage = await disk.mount().openStorage('db', () => {})
    const commit = (key: string) => new Promise<void>((resolve) => storage.write([[key, Uint8Array.of(1)]], resolve))
    disk.writeFile('/file', 'old')
    await commit('committed')
    const pending = commit('pending')
    const clone = disk.clone()
    await pending
    await commit('later')
    disk.writeFile('/file', 'new')
    expect(textOf(clone, '/file')).toBe('old')
    const copy = await clone.mount().openStorage('db', () => {})
    expect([...copy.entries('')].map(([key]) => key)).toEqual(['committed'])
  })

  it('locks a storage folder, and keeps exactly the acknowledged writes', async () => {
    const disk = new MemoryDisk()
    const storage = await disk.mount().openStorage('db', () => {})
    await expect(disk.mount().openStorage('/db', () => {})).rejects.toMatchObject({ code: 'ERR_BUSY' })
    await new Promise<void>((resolve) => storage.write([['a', Uint8Array.of(1)]], resolve))
    storage.write([['b', Uint8Array.of(2)]], () => expect.unreachable())
    disk.cutPower()
    expect([...(await disk.mount().openStorage('db', () => {})).entries('')].map(([key]) => key)).toEqual(['a'])
  })

  it('reverts uncommitted overwrites and deletions, and ignores the writes of an ended process', async () => {
    const disk = new MemoryDisk()
    const ended = await disk.mount().openStorage('db', () => {})
    await written(ended, [
      ['a', Uint8Array.of(1)],
      ['b', Uint8Array.of(1)],
    ])
    void written(ended, [
      ['a', Uint8Array.of(2)],
      ['a', Uint8Array.of(3)],
    ])
    void written(ended, [
      ['a', Uint8Array.of(4)],
      ['b', undefined],
    ])
    disk.cutPower()
    const storage = await disk.mount().openStorage('db', () => {})
    ended.write([['c', Uint8Array.of(5)]], () => expect.unreachable())
    await ended.close?.()
    expect([...storage.entries('')]).toEqual([
      ['a', Uint8Array.of(1)],
      ['b', Uint8Array.of(1)],
    ])
    expect(disk.usedBytes).toBe(4)
    await written(storage, [
      ['a', new Uint8Array(100)],
      ['b', undefined],
    ])
    expect(disk.usedBytes).toBe(101)
  })
})

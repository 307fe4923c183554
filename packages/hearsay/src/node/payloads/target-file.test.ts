import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { TargetFile } from './target-file.ts'

it('rejects a file that does not fit on the disk before writing anything', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-target-'))
  const target = new TargetFile(join(folder, 'x'), 2 ** 52)
  await expect(target.begin()).rejects.toMatchObject({ code: 'ERR_DISK_FULL' })
  await target.close()
  rmSync(folder, { recursive: true })
})

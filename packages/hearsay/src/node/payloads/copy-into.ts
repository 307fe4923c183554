import { CHUNK_BYTES } from '../../protocols/dissemination/index.ts'
import { safely } from '../safely.ts'
import type { Attempt } from './attempt.ts'
import { withChunkBuffer } from './chunk-buffers.ts'
import type { Content } from './content.ts'
import type { FetchOptions } from './payload-api.ts'
import { TargetFile } from './target-file.ts'

/**
 * Writes a payload that is here already into one more file, unless it lies there.
 * @throws HearsayError ERR_DISK_FULL, ERR_NO_SUCH_FILE, ERR_FILE, and what ends the attempt
 */
export async function copyInto(
  path: string,
  content: Content,
  attempt: Attempt,
  { onProgress }: FetchOptions,
): Promise<void> {
  if (await content.isAt(path)) return
  const { size } = content
  const target = new TargetFile(path, size)
  try {
    await target.begin()
    for (let bytes = 0; bytes < size; bytes += CHUNK_BYTES) {
      attempt.assertGoesOn()
      const chunk = bytes / CHUNK_BYTES
      await withChunkBuffer(async (buffer) => target.write(chunk, await content.read(chunk, buffer)))
      safely(() => onProgress?.({ size, bytes: Math.min(size, bytes + CHUNK_BYTES), fetched: 0 }))
    }
    await target.finish()
  } finally {
    await target.close()
  }
}

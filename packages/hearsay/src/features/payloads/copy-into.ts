import type { Host } from '../../host/host.ts'
import { CHUNK_BYTES } from './protocol/manifest.ts'
import type { Operation } from './operation.ts'
import { withChunkBuffer } from './chunk-buffers.ts'
import type { LocalPayload } from './local-payloads.ts'
import type { FetchOptions } from './payload-api.ts'
import { TargetFile } from './target-file.ts'

/**
 * Copies a payload that this node already has to another file. Does nothing if `path` is the shared file itself.
 *
 * @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE`, `ERR_FILE`, or the error that canceled the operation.
 */
export async function copyInto(
  host: Host,
  path: string,
  { id, content }: LocalPayload,
  operation: Operation,
  { onProgress }: FetchOptions,
): Promise<void> {
  if (await content.isAt(path)) return
  const { size } = content
  const target = new TargetFile(host, path, { id, size }, operation)
  try {
    await target.begin()
    for (let bytes = 0; bytes < size; bytes += CHUNK_BYTES) {
      operation.throwIfFailed()
      const chunk = bytes / CHUNK_BYTES
      await withChunkBuffer(async (buffer) => target.write(chunk, await content.read(chunk, buffer)))
      onProgress?.({ size, bytes: Math.min(size, bytes + CHUNK_BYTES), fetched: 0 })
    }
    await target.finish()
  } finally {
    await target.close()
  }
}

import { randomUUID } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { dirname, join } from 'node:path'
import { HearsayError } from 'hearsay'
import type { BackupReader } from 'hearsay/unstable/admin'
import { fileChunks, fileError } from 'hearsay-common/io'
import { NODE_FILES } from 'hearsay-common/node'
import { extendRequestDeadline } from './request-deadline.ts'

/**
 * Saves a request's body to a temporary file in `folder`, so that the `use` callback can read the body more than once.
 * The file is unlinked as soon as it is open, so a crash leaves nothing behind. The body may fill at most half of the
 * free disk space.
 *
 * @throws {HearsayError} `ERR_DISK_FULL` or `ERR_FILE`.
 */
export async function withUpload<R>(
  request: IncomingMessage,
  folder: string,
  use: (read: BackupReader) => Promise<R>,
): Promise<R> {
  const path = join(folder, `.upload-${randomUUID()}`)
  const refuse = async (error: unknown): Promise<never> => {
    for await (const _ of request) extendRequestDeadline(request) // a client that is still sending would miss the error
    throw fileError(error, folder)
  }
  const file = await NODE_FILES.open(path, 'w+').catch(refuse)
  try {
    await NODE_FILES.remove(path).catch(refuse)
    await save(request, file, path).catch(refuse)
    return await use(() => fileChunks(file, path))
  } finally {
    await file.close()
  }
}

async function save(
  request: IncomingMessage,
  file: { write(chunk: Uint8Array): Promise<void> },
  path: string,
): Promise<void> {
  const maxBytes = Math.floor(((await NODE_FILES.freeBytes(path)) ?? Number.POSITIVE_INFINITY) / 2)
  const declaredBytes = Number(request.headers['content-length'] ?? 0)
  let bytes = 0
  for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Uint8Array>) {
    bytes += chunk.length
    if (Math.max(bytes, declaredBytes) > maxBytes)
      throw new HearsayError(
        'ERR_DISK_FULL',
        `the upload exceeds ${maxBytes} bytes, half of the free space in ${dirname(path)}`,
      )
    await file.write(chunk)
    extendRequestDeadline(request)
  }
}

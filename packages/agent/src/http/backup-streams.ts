import { once } from 'node:events'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type { RestoreOptions, RestoreResult } from 'hearsay'
import type { BackupProgress, BackupReader, BackupWriter, RestoreChange } from 'hearsay/unstable/admin'
import { LineStream } from './line-stream.ts'
import { RequestError } from './request-error.ts'
import type { RestoreLine } from './store-responses.ts'
import { withUpload } from './upload.ts'

const BACKUP_TYPE = 'application/octet-stream'

/** Adds a `POST` route whose handler reads a backup from the body. */
export function addUploadRoute(
  http: FastifyInstance,
  path: string,
  handler: (request: FastifyRequest, reply: FastifyReply) => Promise<FastifyReply>,
): void {
  void http.register((scope, _options, done) => {
    scope.removeAllContentTypeParsers()
    scope.addContentTypeParser(BACKUP_TYPE, (_request, _body, parsed) => parsed(null))
    scope.post(path, handler)
    done()
  })
}

/** Aborts when the connection closes. */
function closeSignal({ raw }: FastifyReply): AbortSignal {
  const closed = new AbortController()
  if (raw.destroyed) closed.abort()
  raw.once('close', () => closed.abort())
  return closed.signal
}

/**
 * Streams a backup. If it fails before the first chunk, the client gets an error status. A later failure truncates the
 * response.
 */
export async function sendBackup(
  reply: FastifyReply,
  backUp: (write: BackupWriter, signal: AbortSignal) => Promise<unknown>,
): Promise<FastifyReply> {
  const signal = closeSignal(reply)
  const { raw } = reply
  const write = (chunk: Uint8Array): unknown => {
    if (!raw.headersSent)
      reply.hijack().raw.writeHead(200, { 'content-type': BACKUP_TYPE, 'cache-control': 'no-store' })
    return raw.write(chunk) || once(raw, 'drain', { signal })
  }
  try {
    await backUp(write, signal)
    raw.end()
  } catch (error) {
    if (!raw.headersSent) throw error
    raw.destroy()
  }
  return reply
}

/**
 * Restores a backup. The backup is verified before the response starts, so that the HTTP status can still report an
 * invalid backup.
 * @param options - `folder` holds the upload meanwhile.
 */
export async function receiveBackup(
  reply: FastifyReply,
  { folder, dryRun }: { readonly folder: string; readonly dryRun: boolean | undefined },
  restore: (
    read: BackupReader,
    options: Pick<RestoreOptions, 'signal' | 'onProgress' | 'onChange'>,
  ) => Promise<RestoreResult>,
): Promise<FastifyReply> {
  const signal = closeSignal(reply)
  const response: { lines?: LineStream } = {}
  const send = async (line: RestoreLine): Promise<void> => {
    response.lines ??= new LineStream(reply)
    if (line.type !== 'progress' || !response.lines.isFull) await response.lines.write(line)
  }
  const onChange = dryRun === true ? (change: RestoreChange) => send({ type: 'change', ...change }) : undefined
  const onProgress = ({ phase, records, totalRecords }: BackupProgress): void => {
    if (phase === 'restore') void send({ type: 'progress', records, totalRecords })
  }
  try {
    const result = await withUpload(reply.request.raw, folder, (read) =>
      restore(read, { signal, onProgress, onChange }),
    )
    void send({ type: 'done', ...result })
  } catch (error) {
    if (response.lines === undefined) throw error
    const { code = 'ERR_INTERNAL', message } = error as NodeJS.ErrnoException
    void send({ type: 'error', code, message })
  }
  response.lines?.end()
  return reply
}

/**
 * Rethrows an error from a restore. `ERR_CORRUPT` becomes a "bad request" error, because here it means that the client
 * uploaded a corrupt backup.
 */
export function rethrowRestoreError(error: unknown): never {
  const { code, message } = error as NodeJS.ErrnoException
  throw code === 'ERR_CORRUPT' ? new RequestError(400, 'ERR_BAD_BACKUP', message) : error
}

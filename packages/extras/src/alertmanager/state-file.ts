import { decodeUtf8, encodeUtf8 } from 'hearsay-common'
import { HearsayError } from 'hearsay/core'
import { fileError, type PluginContext, writeFileAtomically } from 'hearsay/plugin-api'
import type { AlertmanagerState } from './protocol/alertmanager-state.ts'
import { ALERTMANAGER_PARTS } from './protocol/codec/part-format.ts'
import type { StatePart } from './protocol/state-entry.ts'

/** The file's first line is this name and a version. The rest is the full state, as in a push-pull exchange. */
const FORMAT = 'hearsay-alertmanager'
const HEADER = encodeUtf8(`${FORMAT}/1\n`)
/** Each save rewrites the file, so the delay grows with the state: at most about 1 MB is written per second. */
const MIN_DELAY_MS = 1000
const BYTES_PER_MS = 1000

/**
 * Restores the state from a file, and saves it there after changes and at the close. Returns the function to call
 * after a change.
 * @throws {HearsayError} `ERR_CORRUPT`, `ERR_UNSUPPORTED` or `ERR_FILE`.
 */
export function persistState(context: PluginContext, state: AlertmanagerState, path: string): () => void {
  const { host, node } = context
  let isDirty = false
  let isScheduled = false
  let isClosed = false
  let delayMs = MIN_DELAY_MS
  let saving = Promise.resolve()
  let failure: { readonly code: 'ERR_DISK_FULL' | 'ERR_FILE'; readonly message: string } | undefined
  const save = async (): Promise<void> => {
    if (!isDirty || context.isHalted()) return
    isDirty = false
    const bytes = ALERTMANAGER_PARTS.writeState(state.parts())
    delayMs = Math.max(MIN_DELAY_MS, Math.ceil(bytes.length / BYTES_PER_MS))
    try {
      await writeFileAtomically(host.files, path, Number.parseInt(node.instance, 16), async (write) => {
        await write(HEADER)
        await write(bytes)
      })
      failure = undefined
    } catch (error) {
      const { code, message: reason } = fileError(error, path)
      const message = `the Alertmanager state cannot be saved: ${reason}`
      failure = { code: code === 'ERR_DISK_FULL' ? code : 'ERR_FILE', message }
      context.warn(failure)
      onChange()
    }
  }
  const onChange = (): void => {
    isDirty = true
    if (isScheduled || isClosed) return
    isScheduled = true
    host.schedule(delayMs, () => {
      isScheduled = false
      if (!isClosed) saving = saving.then(save)
    })
  }
  state.restore(readState(context, path))
  const advice = 'Free up space or repair the disk. The node keeps trying, and needs no restart'
  context.diagnose(() => (failure === undefined ? [] : [{ ...failure, advice }]))
  context.hook('close', () => {
    isClosed = true
    return saving.then(save)
  })
  return onChange
}

function readState({ host: { files } }: PluginContext, path: string): readonly StatePart[] {
  let bytes: Uint8Array
  try {
    const status = files.statSync(path)
    if (status === undefined) return []
    if (!status.isFile) throw new HearsayError('ERR_FILE', `${path} is not a regular file`)
    bytes = files.readFileSync(path)
  } catch (error) {
    throw fileError(error, path)
  }
  const onDamage = (reason: string): never => {
    const advice = 'delete it, and the node gets the state from the other members'
    throw new HearsayError('ERR_CORRUPT', `${path} is damaged (${reason}): ${advice}`)
  }
  if (HEADER.every((byte, i) => bytes[i] === byte))
    return ALERTMANAGER_PARTS.readState(bytes.subarray(HEADER.length), onDamage)
  if (decodeUtf8(bytes.subarray(0, FORMAT.length)) !== FORMAT) onDamage('it has no header')
  throw new HearsayError('ERR_UNSUPPORTED', `a newer version of hearsay has written ${path}: upgrade hearsay`)
}

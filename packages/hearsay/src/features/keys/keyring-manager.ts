import { badOption, HearsayError } from 'hearsay-common'
import type { PluginContext } from '../../node/plugin.ts'
import { diskMonitor } from '../../plugin-api/disk-monitor.ts'
import { type FileWriter, fileWriter, writeSecretJson } from '../../plugin-api/json-file.ts'
import { hasKey, type Keyring } from '../../transport/keyring.ts'
import { type DefaultKeyring, findDefaultKeyring, saveConfiguration } from './default-keyring.ts'
import type { KeyringEdit } from './keyring-edits.ts'
import { hashKey, type KeyHistory, readKeyHistory, readKeyringFile, writeKeyringFile } from './keyring-file.ts'

/** The maximum number of retired keys to remember. With daily rotation, this lasts eleven years. */
const MAX_RETIRED = 4096

/**
 * Loads a node's keyring from its file. If the file does not exist, it is created when the node starts. Without
 * `path`, a node with a data directory keeps the file there.
 * @returns `undefined` if encryption is disabled.
 * @throws {HearsayError} `ERR_NO_SUCH_FILE` if neither the file nor the `key` option provides keys;
 *   `ERR_BAD_KEY`; `ERR_FILE`.
 */
export function loadKeyring(context: PluginContext, path: string | undefined): KeyringManager | undefined {
  const { keyring, host } = context
  const writer = fileWriter(context)
  const { dataDir } = context.settings
  if (path === undefined && keyring !== undefined && dataDir !== undefined) return loadShared(context, keyring, dataDir)
  if (path === undefined) return keyring && new KeyringManager(keyring, writer, undefined)
  if (keyring === undefined) {
    throw badOption(`the node is not encrypted: pass ${path} as its "keyring" option`)
  }
  const fromFile = readKeyringFile(host.files, path)
  const hasOption = keyring.keys.length > 0
  if (fromFile !== undefined && !keyring.keys.every((key) => hasKey(fromFile, key))) {
    const advice =
      'after a key rotation, update the configured key; delete the file only if the whole cluster uses "key"'
    const message = `"key" is ignored, because the keyring ${path} exists and has other keys: ${advice}`
    context.hook('start', () => context.warn({ code: 'ERR_BAD_KEY', message }))
  }
  if (fromFile === undefined && !hasOption) {
    const advice = 'copy the keyring of another member, or set "key" to create it'
    throw new HearsayError('ERR_NO_SUCH_FILE', `the keyring ${path} does not exist: ${advice}`)
  }
  const manager = new KeyringManager(keyring, writer, path)
  const disk = context.use(diskMonitor())
  if (fromFile === undefined) context.hook('start', () => disk.attempt('the keyring', path, () => manager.save()))
  else keyring.replace(fromFile, 0) // the option may hold a key that was removed long ago
  return manager
}

/**
 * Loads the keyring that the workers of a data directory share. Its file is created by the first change of the keys, so
 * that a starting worker cannot overwrite a rotation with the configured key.
 */
function loadShared(context: PluginContext, keyring: Keyring, dataDir: string): KeyringManager {
  const { host, node, settings } = context
  const found = findDefaultKeyring(host.files, host.files.resolve(dataDir), '.keyring', keyring.keys)
  const isReplaced = settings.isKeyPrivate !== true && !keyring.keys.every((key) => hasKey(found.keys, key))
  const outdated = `a rotation has replaced "key", so the node uses the keys in ${found.path}: update the configured key`
  // The instance identifies this writer in place of its port, because two containers can have the same port.
  const writer = { ...fileWriter(context), port: Number.parseInt(node.instance, 16) }
  const manager = new KeyringManager(keyring, writer, found.path, true)
  const disk = context.use(diskMonitor())
  if (!isSame(found.keys, keyring.keys)) keyring.replace(found.keys, 0)
  context.hook('start', () => {
    for (const message of [found.warning, isReplaced ? outdated : undefined])
      if (message !== undefined) context.warn({ code: 'ERR_BAD_KEY', message })
    if (found.newConfiguration === undefined) return undefined
    return disk.attempt('the keyring', found.path, () => manager.saveConfiguration(found))
  })
  return manager
}

/** Applies changes to a node's keyring one at a time, and persists them if the node has a keyring file. */
export class KeyringManager {
  readonly keyring: Keyring
  /** The path of the keyring file, or `undefined` if the keys are only in memory. */
  readonly path: string | undefined
  readonly writer: FileWriter
  history: KeyHistory
  readonly #isShared: boolean
  #queue: Promise<unknown> = Promise.resolve()

  /** @param isShared - Whether other processes write the same files. */
  constructor(keyring: Keyring, writer: FileWriter, path: string | undefined, isShared = false) {
    this.#isShared = isShared
    this.keyring = keyring
    this.writer = writer
    this.path = path
    this.history = path === undefined ? { retired: [] } : readKeyHistory(writer.files, path)
  }

  /**
   * Writes the current keys to the file.
   * @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or `ERR_FILE`.
   */
  save(): Promise<void> {
    return this.#enqueue(() => this.#write(this.keyring.keys))
  }

  /** Records that the configured keys have changed. It throws like {@link save}. */
  saveConfiguration(found: DefaultKeyring): Promise<void> {
    return this.#enqueue(() => saveConfiguration(this.writer, { ...found, keys: this.keyring.keys }))
  }

  /**
   * Applies an edit. The file is written first, so the keyring stays unchanged if the write fails.
   * @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or `ERR_FILE` if the write fails. Also any error that
   *   `edit` throws.
   */
  change(edit: KeyringEdit | ((keys: readonly Uint8Array[]) => Promise<readonly Uint8Array[]>)): Promise<void> {
    return this.#enqueue(async () => {
      const keys = await edit(this.keyring.keys)
      const before = this.keyring.keys
      if (isSame(keys, before)) return
      const retired = before.filter((key, i) => !hasKey(i === 0 ? keys.slice(0, 1) : keys, key)).map(hashKey)
      const added = keys.find((key) => !hasKey(before, key))
      await this.#writeHistory({
        retired: [...new Set([...this.history.retired, ...retired])].slice(-MAX_RETIRED),
        ...(added && { installed: hashKey(added) }),
      })
      await this.#write(keys)
      this.keyring.replace(keys)
    })
  }

  /**
   * Adds keys that the cluster stopped using before this node joined, unless this node has removed them already.
   * @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or `ERR_FILE`.
   */
  addRetired(offered: readonly Uint8Array[]): Promise<void> {
    return this.#enqueue(async () => {
      const { retired } = this.history
      const added = offered.filter((key) => !hasKey(this.keyring.keys, key) && !retired.includes(hashKey(key)))
      if (added.length === 0) return
      const keys = [...this.keyring.keys, ...added]
      await this.#write(keys)
      this.keyring.replace(keys)
      await this.#writeHistory({ retired: [...retired, ...added.map(hashKey)].slice(-MAX_RETIRED) })
    })
  }

  /**
   * Saves `NodeKeys.usage`, so that the value survives a restart. @throws {HearsayError} `ERR_DISK_FULL`,
   * `ERR_NO_SUCH_FILE` or `ERR_FILE`.
   */
  saveUsage(usage: NonNullable<KeyHistory['usage']>): Promise<void> {
    return this.#enqueue(() => this.#writeHistory({ usage }))
  }

  async #writeHistory(changes: Partial<KeyHistory>): Promise<void> {
    const history = { ...this.history, ...changes }
    if (this.path !== undefined) {
      const others = this.#isShared ? readKeyHistory(this.writer.files, this.path) : history
      const retired = [...new Set([...others.retired, ...history.retired])].slice(-MAX_RETIRED)
      await writeSecretJson(this.writer, `${this.path}.history`, { ...history, ...others, ...changes, retired })
    }
    this.history = history
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    const done = this.#queue.then(work)
    this.#queue = done.catch(() => {})
    return done
  }

  async #write(keys: readonly Uint8Array[]): Promise<void> {
    if (this.path !== undefined) await writeKeyringFile(this.writer, this.path, keys)
  }
}

function isSame(a: readonly Uint8Array[], b: readonly Uint8Array[]): boolean {
  return a.length === b.length && a.every((key, i) => hasKey(b.slice(i, i + 1), key))
}

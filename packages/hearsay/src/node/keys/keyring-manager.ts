import type { Keyring } from '../keyring.ts'
import type { KeyringEdit } from './keyring-edits.ts'
import { writeKeyringFile } from './keyring-file.ts'

/** Applies changes to a node's keyring one at a time, and persists them if the node has a keyring file. */
export class KeyringManager {
  readonly keyring: Keyring
  /** The path of the keyring file, or `undefined` if the keys are only in memory. */
  readonly path: string | undefined
  readonly #isNew: boolean
  #queue: Promise<unknown> = Promise.resolve()
  #onChange: () => void = () => {}

  /** @param isNew - Whether the file has yet to be created. */
  constructor(keyring: Keyring, path: string | undefined, isNew: boolean) {
    this.keyring = keyring
    this.path = path
    this.#isNew = isNew
  }

  /**
   * Creates the keyring file on first start.
   * @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or `ERR_FILE`.
   */
  async init(): Promise<void> {
    if (this.#isNew && this.path !== undefined) await writeKeyringFile(this.path, this.keyring.keys)
  }

  /** Sets the listener that is called after each change. */
  onChange(listener: () => void): void {
    this.#onChange = listener
  }

  /**
   * Applies an edit. The file is written first, so the keyring stays unchanged if the write fails.
   * @throws {HearsayError} Any error from the edit; `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or `ERR_FILE`.
   */
  change(edit: KeyringEdit): Promise<void> {
    const done = this.#queue.then(() => this.#change(edit))
    this.#queue = done.catch(() => {})
    return done
  }

  async #change(edit: KeyringEdit): Promise<void> {
    const keys = edit(this.keyring.keys)
    if (isSame(keys, this.keyring.keys)) return
    if (this.path !== undefined) await writeKeyringFile(this.path, keys)
    this.keyring.replace(keys)
    this.#onChange()
  }
}

function isSame(a: readonly Uint8Array[], b: readonly Uint8Array[]): boolean {
  return a.length === b.length && a.every((key, i) => Buffer.compare(key, b[i] as Uint8Array) === 0)
}

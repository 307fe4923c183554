import type { Keyring } from '../keyring.ts'
import type { Edit } from './edits.ts'
import { writeKeyringFile } from './keyring-file.ts'

/** Changes a node's keyring while it runs, one change after the other, and keeps it in a file if it has one. */
export class KeyKeeper {
  readonly keyring: Keyring
  /** Where the keys outlive the process; undefined if they do not. */
  readonly path: string | undefined
  readonly #isNew: boolean
  #last: Promise<unknown> = Promise.resolve()
  #onChange: () => void = () => {}

  /** @param isNew whether the file must still be written */
  constructor(keyring: Keyring, path: string | undefined, isNew: boolean) {
    this.keyring = keyring
    this.path = path
    this.#isNew = isNew
  }

  /** Writes the file of keys that were given for the first time. @throws HearsayError ERR_DISK_FULL, ERR_NO_SUCH_FILE, ERR_FILE */
  async begin(): Promise<void> {
    if (this.#isNew && this.path !== undefined) await writeKeyringFile(this.path, this.keyring.keys)
  }

  /** Is told after each change. */
  onChange(tell: () => void): void {
    this.#onChange = tell
  }

  /**
   * Changes the ring, in the file first: a node whose disk refuses keeps the old one.
   * @throws HearsayError what the edit throws; ERR_DISK_FULL, ERR_NO_SUCH_FILE, ERR_FILE
   */
  change(edit: Edit): Promise<void> {
    const done = this.#last.then(() => this.#change(edit))
    this.#last = done.catch(() => {})
    return done
  }

  async #change(edit: Edit): Promise<void> {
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

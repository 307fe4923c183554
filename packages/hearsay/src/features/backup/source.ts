import { badOption, choices, escapeForTerminal, HearsayError, listNames, type Rules } from 'hearsay-common'
import { readFileChunks } from 'hearsay-common/io'
import type { BackupReader, RestoreOptions } from './api.ts'
import { BackupDecoder, type BackupHeader, type BackupRecord } from './format.ts'
import { parseSelection } from './key-selection.ts'
import { type BackupSubject, COMMON_RULES, checkPathOrFunction, runStep } from './subject.ts'

/** The maximum number of keys that an error message lists. */
const MAX_LISTED_KEYS = 10
const NAME_OPTIONS = { store: 'fromStore (--from-store)', map: 'fromMap (--from-map)' } as const

/** The options that the restores of stores and maps share. */
export const RESTORE_RULES: Rules<Omit<RestoreOptions, 'fromStore'>> = {
  ...COMMON_RULES,
  mode: choices('merge', 'overwrite'),
  prefix: 'string',
  keys: 'array',
  dryRun: 'boolean',
  onChange: 'function',
}

/** The result of reading a whole backup. */
export interface Pass<Details> {
  readonly header: BackupHeader<Details>
  readonly records: number
  /** The checksums of the first and the last frame. */
  readonly checksums: readonly [number, number]
}

/** Receives the selected records of one page. It is awaited. */
type Visit<Details, R> = (records: R[], header: BackupHeader<Details>) => unknown

/** The backup of one restore. It is read twice: first to verify it, and then to write its records. */
export class BackupSource<Details, R extends BackupRecord> {
  /** Names the backup in error messages. */
  readonly label: string
  /** The keys to restore: a prefix, or a set of exact keys. */
  readonly selection: string | ReadonlySet<string>
  readonly #subject: BackupSubject<Details, R>
  readonly #read: BackupReader
  readonly #options: RestoreOptions
  readonly #name: string

  /** @param name - The name that the backup must have. @throws {HearsayError} `ERR_BAD_OPTION` */
  constructor(
    subject: BackupSubject<Details, R>,
    source: string | BackupReader,
    options: RestoreOptions,
    name: string = subject.name,
  ) {
    checkPathOrFunction(source)
    const selection = parseSelection({ prefix: options.prefix, keys: options.keys })
    this.label = typeof source === 'string' ? source : 'the backup'
    this.selection = typeof selection === 'string' ? selection : new Set(selection)
    this.#subject = subject
    this.#read = typeof source === 'string' ? () => readFileChunks(subject.host.files, source) : source
    this.#options = options
    this.#name = name
  }

  /**
   * Checks that the backup is intact, and has the selected keys.
   * @param usesDeletions - Whether a key counts as found if the backup only has its deletion.
   */
  async verify(usesDeletions: boolean, visit?: Visit<Details, R>): Promise<Pass<Details>> {
    const { selection } = this
    const missing = new Set(typeof selection === 'string' ? [] : selection)
    let found = 0
    const verified = await this.#pass(undefined, (records, header) => {
      const usable = usesDeletions ? records : records.filter((record) => this.#subject.kind.hasValue(record))
      found += usable.length
      for (const { key } of usable) missing.delete(key)
      return visit?.(records, header)
    })
    if (found > 0 && missing.size === 0) return verified
    const problem = verified.records === 0 ? 'is empty' : describeMissing(selection, [...missing])
    throw new HearsayError('ERR_NO_SUCH_KEY', `${this.label} ${problem}, so nothing was restored`)
  }

  /** Reads the backup again. @throws {HearsayError} `ERR_CORRUPT` if it has changed. */
  async replay(verified: Pass<Details>, visit: Visit<Details, R>): Promise<void> {
    await this.#pass(verified, visit)
  }

  async #pass(verified: Pass<Details> | undefined, visit: Visit<Details, R>): Promise<Pass<Details>> {
    const { signal, onProgress } = this.#options
    const { selection } = this
    const chunks = chunksOf(this.#read)
    const decoder = new BackupDecoder(this.#subject.kind, async () => (await chunks.next()).value, this.label)
    const step = <T>(action: () => Promise<T>): Promise<T> => runStep(this.#subject, signal, action)
    try {
      const header = await step(() => decoder.header())
      const first = decoder.checksum
      this.#assertUnchanged(first, verified?.checksums[0])
      this.#assertName(header.name)
      let records = 0
      for (let page = await step(() => decoder.page()); page !== undefined; page = await step(() => decoder.page())) {
        const selected = page.filter(({ key }) =>
          typeof selection === 'string' ? key.startsWith(selection) : selection.has(key),
        )
        await visit(selected, header)
        records += page.length
        const totalRecords = verified?.records ?? Math.max(records, header.expectedRecords)
        onProgress?.({ phase: verified === undefined ? 'verify' : 'restore', records, totalRecords })
      }
      this.#assertUnchanged(decoder.checksum, verified?.checksums[1])
      return { header, records, checksums: [first, decoder.checksum] }
    } finally {
      void chunks.return(undefined).catch(() => {}) // not awaited, because a read may be stuck
    }
  }

  #assertName(name: string): void {
    if (name === this.#name) return
    const { noun } = this.#subject.kind
    const advice = `to restore it into this ${noun} anyway, pass that name as ${NAME_OPTIONS[noun]}`
    throw badOption(`${this.label} is from ${noun} "${escapeForTerminal(name)}", not "${this.#name}": ${advice}`)
  }

  #assertUnchanged(checksum: number, expected: number | undefined): void {
    if (expected !== undefined && checksum !== expected)
      throw new HearsayError('ERR_CORRUPT', `${this.label} has changed since it was verified: restore it again`)
  }
}

function describeMissing(selection: string | ReadonlySet<string>, missing: readonly string[]): string {
  const quote = (key: string): string => `"${escapeForTerminal(key)}"`
  if (selection === '') return 'has only deletions'
  if (typeof selection === 'string') return `has no key that starts with ${quote(selection)}`
  return `has no value for ${listNames(missing.map(quote), MAX_LISTED_KEYS) || 'an empty list of keys'}`
}

async function* chunksOf(read: BackupReader): AsyncGenerator<Uint8Array, undefined> {
  const chunks = Object(read()) as ReturnType<BackupReader>
  const problem = 'the function must return an iterable of Uint8Array chunks, such as a readable stream'
  if (!(Symbol.asyncIterator in chunks || Symbol.iterator in chunks)) throw badOption(problem)
  for await (const chunk of chunks) {
    if (!ArrayBuffer.isView(chunk)) throw badOption(problem)
    yield chunk
  }
  return undefined
}

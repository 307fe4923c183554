import { createReadStream } from 'node:fs'
import { createInterface } from 'node:readline'

/** An event in the history of a storage file. */
export type DiskEvent =
  /** Bytes were written and may be on the disk from now on. */
  | { readonly type: 'written'; readonly write: DiskWrite }
  /** These writes are durable. */
  | { readonly type: 'flushed'; readonly writes: readonly DiskWrite[] }
  /** The file was given its final name. */
  | { readonly type: 'named' }
  /** The process reported a batch as durable. */
  | { readonly type: 'acknowledged'; readonly batch: number }

/** One write to the file. */
export interface DiskWrite {
  readonly offset: number
  readonly bytes: Buffer
}

/** The system calls that a {@link TraceReader} understands. */
export const TRACED =
  'openat,close,lseek,?rename,?renameat,?renameat2,write,writev,pwrite64,pwritev,fsync,fdatasync,ftruncate,msync'

/** An open file descriptor of the storage file. */
interface OpenFile {
  /** Whether each write is flushed before it returns. */
  readonly isSynced: boolean
  position: number
}

/** A system call that has started. */
interface Call {
  readonly name: string
  readonly text: string
  /** The writes that the call performs or flushes. */
  readonly writes: readonly DiskWrite[]
}

/** Parses the strace log of a process that writes an LMDB file. */
export async function* eventsIn(log: string): AsyncGenerator<DiskEvent> {
  const reader = new TraceReader()
  for await (const line of createInterface({ input: createReadStream(log, 'latin1') })) yield* reader.read(line)
}

class TraceReader {
  readonly #files = new Map<number, OpenFile>()
  readonly #begun = new Map<string, Call>()
  /** Completed writes that have not been flushed. */
  #unflushed: DiskWrite[] = [];

  /** Parses one line. A call may be split across two lines, with calls of other threads in between. */
  *read(line: string): Generator<DiskEvent> {
    const [, thread = '', resumed, name = '', rest = ''] =
      /^(\d+) +(<\.\.\. )?(\w+)(?: resumed>|\()(.*)$/.exec(line) ?? []
    if (name === '') return // a thread or the process has exited
    const isComplete = !rest.endsWith('<unfinished ...>')
    const call = resumed === undefined ? yield* this.#begin(name, rest) : (this.#begun.get(thread) as Call)
    if (isComplete) yield* this.#end({ ...call, text: resumed === undefined ? call.text : call.text + rest })
    else this.#begun.set(thread, call)
  }

  *#begin(name: string, text: string): Generator<DiskEvent, Call> {
    const descriptor = Number.parseInt(text, 10)
    const file = this.#files.get(descriptor)
    if (descriptor === 1 && name === 'write') yield* acknowledgedIn(dataIn(text).toString())
    if (file === undefined) return { name, text, writes: [] }
    if (name === 'ftruncate' || name === 'msync') throw new Error(`unsupported system call ${name}: ${text}`)
    if (name.endsWith('sync')) return { name, text, writes: this.#unflushed }
    if (!name.includes('write')) return { name, text, writes: [] }
    const bytes = dataIn(text)
    const offset = name.startsWith('p') ? offsetIn(text) : file.position
    if (!name.startsWith('p')) file.position += bytes.length
    const write = { offset, bytes }
    yield { type: 'written', write }
    return { name, text, writes: [write] }
  }

  *#end({ name, text, writes }: Call): Generator<DiskEvent> {
    const result = Number(/= (-?\d+)[^=]*$/.exec(text)?.[1])
    const descriptor = Number.parseInt(text, 10)
    const file = this.#files.get(descriptor)
    if (name === 'openat') this.#open(text, result)
    else if (name === 'close') this.#files.delete(descriptor)
    else if (name === 'lseek' && file !== undefined) file.position = result
    else if (name.startsWith('rename') && result === 0) yield { type: 'named' }
    if (writes.length === 0) return
    if (name.includes('write') && result !== writes[0]?.bytes.length)
      throw new Error(`short write: ${text.slice(-100)}`)
    if (name.endsWith('sync') || file?.isSynced === true) {
      this.#unflushed = this.#unflushed.filter((write) => !writes.includes(write))
      yield { type: 'flushed', writes }
    } else this.#unflushed = [...this.#unflushed, ...writes]
  }

  #open(text: string, descriptor: number): void {
    const path = dataIn(text).toString()
    if (descriptor < 0 || !/\.mdb(-new)?$/.test(path)) return
    this.#files.set(descriptor, { isSynced: text.includes('O_DSYNC') || text.includes('O_SYNC'), position: 0 })
  }
}

function* acknowledgedIn(output: string): Generator<DiskEvent> {
  const batch = Number.parseInt(output, 10)
  if (batch > 0) yield { type: 'acknowledged', batch }
}

/** Returns the concatenated string arguments of a call, which strace prints as "\x01\x02". */
function dataIn(text: string): Buffer {
  const strings = text.match(/"(?:\\x[0-9a-f]{2})*"/g) ?? []
  return Buffer.from(strings.join('').replaceAll(/[^0-9a-f]/g, ''), 'hex')
}

/** Returns the last numeric argument of a call. */
function offsetIn(text: string): number {
  return Number(/, (\d+)(?:\)| <unfinished)/.exec(text.slice(-200))?.[1])
}

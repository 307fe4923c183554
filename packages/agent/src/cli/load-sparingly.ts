import { setFlagsFromString } from 'node:v8'

/** By default, V8 lets the heap grow to several times its live data, which doubles a busy agent's memory. */
const HEAP_FLAGS = ['--semi-space-growth-factor=1', '--heap-growing-percent=50']
/** The compilers that would spend memory on code which runs only once. */
const COMPILERS = ['sparkplug', 'turbofan']

/** The newest major version of Node.js on which these flags were tested. */
const MAX_NODE_VERSION = 26

/** Keeps V8's heap small from now on, and turns its compilers off while `load` imports modules. */
export async function loadSparingly<T>(load: () => Promise<T>): Promise<T> {
  if (!hasDefaultFlags()) return load()
  for (const flag of [...HEAP_FLAGS, ...COMPILERS.map((name) => `--no-${name}`)]) setFlagsFromString(flag)
  try {
    return await load()
  } finally {
    for (const name of COMPILERS) setFlagsFromString(`--${name}`)
  }
}

/**
 * Returns whether V8 is known to run with its default flags. False on an untested platform, or if the operator has
 * passed a flag such as `--jitless`.
 */
function hasDefaultFlags(): boolean {
  const options = [...process.execArgv, process.env['NODE_OPTIONS']].join(' ')
  return (
    Number.parseInt(process.versions.node, 10) <= MAX_NODE_VERSION &&
    ['x64', 'arm64'].includes(process.arch) &&
    !/jitless|lite.mode|sparkplug|turbofan|-opt|semi.space|heap.growing/.test(options)
  )
}

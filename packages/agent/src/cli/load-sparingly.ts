import { setFlagsFromString } from 'node:v8'

/** Pairs of V8 flags. In each pair, the first flag reduces memory use and the second flag restores the default. */
const FLAGS = [
  ['--semi-space-growth-factor=1', '--semi-space-growth-factor=2'],
  ['--no-sparkplug', '--sparkplug'],
  ['--no-turbofan', '--turbofan'],
] as const

/** The newest major version of Node.js on which `FLAGS` were tested. */
const MAX_NODE_VERSION = 24

/** Sets V8 flags that save memory while `load` imports modules. Restores the default flags afterward. */
export async function loadSparingly<T>(load: () => Promise<T>): Promise<T> {
  if (!hasDefaultFlags()) return load()
  for (const [flag] of FLAGS) setFlagsFromString(flag)
  try {
    return await load()
  } finally {
    for (const [, flag] of FLAGS) setFlagsFromString(flag)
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
    !/jitless|lite.mode|sparkplug|turbofan|-opt|semi.space/.test(options)
  )
}

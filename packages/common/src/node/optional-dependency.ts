import { existsSync, readFileSync } from 'node:fs'
import { HearsayError } from '../error-classes.ts'

/**
 * Creates an error that explains why an optional peer dependency failed to load.
 *
 * Call it from the `catch` of a literal `import()`. Bundlers accept an unresolved import only if its error is caught.
 *
 * @param name - The npm package.
 * @param feature - The feature that needs the package. The error message starts with this text.
 * @param cause - The error that the import threw.
 * @returns `ERR_MISSING_DEPENDENCY` if the package is not installed, and otherwise `ERR_UNSUPPORTED`.
 */
export function optionalDependencyError(name: string, feature: string, cause: unknown): HearsayError {
  const { code, message } = cause as NodeJS.ErrnoException
  if (code === 'ERR_MODULE_NOT_FOUND' || code === 'MODULE_NOT_FOUND') {
    const text = `${feature} needs the optional package "${name}"; run: npm install ${name}`
    return new HearsayError('ERR_MISSING_DEPENDENCY', text, { cause })
  }
  const advice = 'install it on this platform, and include its binary packages in a standalone build'
  const text = `the package "${name}" failed to load on ${process.platform} ${process.arch}: ${advice}: ${message}`
  return new HearsayError('ERR_UNSUPPORTED', text, { cause })
}

/** The oldest supported versions. Only npm enforces the manifests' peer ranges, and flags turn that off. */
const MIN_VERSIONS = {
  '@aws-sdk/client-s3': '3.1000.0',
  '@kubernetes/client-node': '1.4.0',
  '@opentelemetry/api': '1.7.0',
  bullmq: '5.0.0',
  'express-session': '1.17.0',
  'rate-limiter-flexible': '2.4.2',
  ioredis: '5.3.0',
  lmdb: '3.5.9',
  'multicast-dns': '7.2.5',
  pg: '8.11.0',
  'prom-client': '13.0.0',
  'socket.io-adapter': '2.5.5',
  yjs: '13.6.0',
}

/**
 * Checks the version of an optional peer dependency. Accepts one that is not on disk: it is missing, or in a bundle.
 *
 * @param feature - The feature that needs the package. The error message starts with this text.
 * @throws {HearsayError} `ERR_MISSING_DEPENDENCY` if the installed version is too old.
 */
export function checkPeerVersion(name: keyof typeof MIN_VERSIONS, feature: string): void {
  const version = installedVersion(name)
  const min = MIN_VERSIONS[name]
  if (version === undefined || isAtLeast(version, min)) return
  const problem = `${feature} needs version ${min} or newer of "${name}", but ${version} is installed`
  throw new HearsayError('ERR_MISSING_DEPENDENCY', `${problem}; run: npm install ${name}@latest`)
}

/** Compares the three numbers of two versions. `localeCompare` would spend milliseconds on loading a collator. */
function isAtLeast(version: string, min: string): boolean {
  const parts = version.split('.')
  const differences = min.split('.').map((part, i) => Number.parseInt(parts[i] ?? '0', 10) - Number(part))
  return !((differences.find((difference) => difference !== 0) ?? 0) < 0)
}

/** Reads the manifest as a file, because many packages do not export it. */
function installedVersion(name: string): string | undefined {
  try {
    // Bundlers try to follow an imported `createRequire`.
    const folders =
      process
        .getBuiltinModule('module')
        .createRequire(import.meta.url)
        .resolve.paths(name) ?? []
    const manifests = folders
      .filter((folder) => folder.endsWith('node_modules'))
      .map((folder) => `${folder}/${name}/package.json`)
    return (JSON.parse(readFileSync(manifests.find(existsSync) ?? '', 'utf8')) as { version?: string }).version
  } catch {
    return undefined
  }
}

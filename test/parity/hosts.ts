import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { inProject } from '../support/project.ts'
import { runProgram } from '../support/run-program.ts'

/** The last release of each older major version of rate-limiter-flexible that the adapter supports. */
export const FLEXIBLE_VERSIONS: readonly string[] = [
  '2.4.2',
  '3.0.6',
  '4.0.1',
  '5.0.5',
  '6.2.1',
  '7.4.0',
  '8.3.0',
  '9.1.1',
  '10.0.1',
]

/** A project with the other major versions of Keyv and the limiters. */
export const HOSTS: string = inProject('.peers/hosts')

const MANIFEST = JSON.stringify({
  private: true,
  dependencies: {
    keyv: '6.1.0',
    '@keyv/redis': '6.1.0',
    'keyv-4': 'npm:keyv@4.5.4',
    'keyv-4-redis': 'npm:@keyv/redis@2.8.5',
    'express-rate-limit-6': 'npm:express-rate-limit@6.11.2',
    'express-rate-limit-7': 'npm:express-rate-limit@7.5.1',
    'fastify-rate-limit-10': 'npm:@fastify/rate-limit@10.3.0',
    ...Object.fromEntries(
      FLEXIBLE_VERSIONS.map((version) => [`flexible-${version}`, `npm:rate-limiter-flexible@${version}`]),
    ),
  },
})

/** Installs {@link HOSTS}, unless it is up to date. */
export async function installHosts(): Promise<void> {
  const stamp = join(HOSTS, 'installed.json')
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === MANIFEST) return
  mkdirSync(HOSTS, { recursive: true })
  writeFileSync(join(HOSTS, 'package.json'), MANIFEST)
  copyFileSync(inProject('.npmrc'), join(HOSTS, '.npmrc'))
  const { code, stderr } = await runProgram('npm', ['install', '--legacy-peer-deps', '--prefix', HOSTS], {
    cwd: HOSTS,
  })
  if (code !== 0) throw new Error(`could not install the host libraries: ${stderr.slice(-1000)}`)
  writeFileSync(stamp, MANIFEST)
}

/** Loads a package of {@link HOSTS}. */
export async function loadHost<T>(name: string): Promise<T> {
  await installHosts()
  return createRequire(join(HOSTS, 'package.json'))(name) as T
}

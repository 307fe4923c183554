import { execFileSync } from 'node:child_process'
import { accessSync, constants, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, delimiter, dirname, join } from 'node:path'
import { inProject } from './project.ts'

const DEBIAN_PEERS = [
  'serf',
  'prometheus-alertmanager',
  'nats-server',
  'postgresql',
  'pgbouncer',
  'strace',
  'openssl',
  'prometheus',
  'iproute2',
  'nftables',
  'chromium-headless-shell',
  'haproxy',
  'dnsmasq-base',
  'nginx',
  'bind9-dnsutils',
  'spin',
  'patroni',
  'mmdebstrap',
] as const

/** The programs that Debian does not package, with the versions that the tests were written against. */
const CONDA_PEERS = {
  actionlint: '1.7.12',
  consul: '1.7.3',
  nomad: '1.11.3',
  traefik: '3.7.1',
  coredns: '1.8.4',
  etcd: '3.4.16',
  seaweedfs: '4.18',
  vault: '1.21.4',
  opentofu: '1.11.5',
  'kubernetes-server': '1.34.3',
  'kubernetes-client': '1.34.3',
  'upstream-prometheus': '2.34.0', // Debian's build has no Consul discovery
} as const

/** The executables that are not named after their package. */
const EXECUTABLES: Readonly<Record<string, string>> = {
  iproute2: 'ip',
  nftables: 'nft',
  seaweedfs: 'weed',
  opentofu: 'tofu',
  'bind9-dnsutils': 'dig',
  'dnsmasq-base': 'dnsmasq',
  'kubernetes-server': 'kube-apiserver',
  'kubernetes-client': 'kubectl',
}

/** A program that the interoperability tests need, by the name of its Debian or conda-forge package. */
export type PeerProgram = (typeof DEBIAN_PEERS)[number] | keyof typeof CONDA_PEERS | 'redis-server'

/** The git-ignored folder that programs are fetched into. */
const PEERS_DIRECTORY = inProject('.peers')

/** The unpacked Debian packages. */
export const PEER_ROOT: string = join(PEERS_DIRECTORY, 'root')

/** Wrapper scripts that run the unpacked programs with their unpacked libraries. */
const WRAPPERS = join(PEERS_DIRECTORY, 'bin')

/** The conda environment. */
const CONDA_PREFIX = join(PEERS_DIRECTORY, 'conda')

const REDIS_VERSION = '8.8.0'

/** Redis has its own conda environment, so that a benchmark fetches nothing else, and never runs another version. */
const REDIS_PREFIX = join(PEERS_DIRECTORY, `redis-${REDIS_VERSION}`)

const ALERTMANAGER = join(PEER_ROOT, 'usr/bin/prometheus-alertmanager')

const DOWNLOAD_TIMEOUT_MS = 300_000

/** Returns the path of a peer program, either fetched or installed on the system, or undefined if there is none. */
export function findPeer(name: PeerProgram): string | undefined {
  if (name === 'postgresql') {
    const versions = [PEER_ROOT, '/'].flatMap((root) => listFolder(join(root, 'usr/lib/postgresql')))
    return versions.map((folder) => join(folder, 'bin/postgres')).find(isExecutable)
  }
  if (name === 'chromium-headless-shell') {
    // Debian's command is a script with absolute paths, so the unpacked binary is run directly.
    const unpacked = join(PEER_ROOT, 'usr/lib/chromium', name)
    const installed = (process.env['PATH'] ?? '').split(delimiter).filter((folder) => folder !== WRAPPERS)
    const commands = installed.flatMap((folder) =>
      [name, 'chromium', 'google-chrome'].map((file) => join(folder, file)),
    )
    return [unpacked, ...commands].find(isExecutable)
  }
  if (name === 'redis-server') return [join(REDIS_PREFIX, 'bin', name)].find(isExecutable)
  if (name === 'upstream-prometheus') return [join(CONDA_PREFIX, 'bin/prometheus')].find(isExecutable)
  const folders = [
    WRAPPERS,
    join(CONDA_PREFIX, 'bin'),
    ...(process.env['PATH'] ?? '').split(delimiter),
    '/usr/sbin',
    '/usr/bin',
  ]
  return folders.map((folder) => join(folder, EXECUTABLES[name] ?? name)).find(isExecutable)
}

/** Returns the reason to give when a test is skipped for lack of a program. */
export function missingPeer(name: PeerProgram): string {
  const source = name in CONDA_PEERS || name === 'redis-server' ? 'conda-forge with micromamba' : 'Debian'
  return `${name} is not installed, and could not be fetched from ${source}`
}

/**
 * Downloads the missing peer programs into `.peers`, with `apt-get` and `micromamba`. Needs no root, and installs
 * nothing on the system. A failure is logged; the tests that need the program are then skipped.
 * `HEARSAY_PEERS` limits the download to the programs that it lists, separated by spaces.
 */
export function installPeers(log: (text: string) => void): void {
  process.env['PATH'] += delimiter + WRAPPERS // for the tests that run `ip` and `nft` by name
  const isWanted = (peer: PeerProgram): boolean => process.env['HEARSAY_PEERS']?.split(' ').includes(peer) ?? true
  const install = (peers: readonly PeerProgram[], fetch: (missing: readonly PeerProgram[]) => void): void => {
    const missing = peers.filter((peer) => isWanted(peer) && findPeer(peer) === undefined)
    if (missing.length === 0) return
    log(`fetching ${missing.join(', ')} into .peers…`)
    try {
      fetch(missing)
    } catch (error) {
      log(`could not fetch them (${String(error)}); put them on the PATH to run their tests`)
    }
  }
  install(DEBIAN_PEERS, fetchFromDebian)
  install(Object.keys(CONDA_PEERS) as PeerProgram[], fetchFromConda)
  if (isWanted('redis-server')) installRedis(log)
}

/** Downloads only Redis, like {@link installPeers}. A Redis on the PATH is not used. */
export function installRedis(log: (text: string) => void): void {
  if (findPeer('redis-server') !== undefined) return
  log(`fetching Redis ${REDIS_VERSION} into .peers…`)
  try {
    createEnvironment(REDIS_PREFIX, [`redis-server=${REDIS_VERSION}`])
  } catch (error) {
    log(`could not fetch it with micromamba (${String(error)})`)
  }
}

/** Returns the library folders below a root of unpacked packages, as a value for `LD_LIBRARY_PATH`. */
export function libraryPath(root: string): string {
  const folders = ['lib', 'usr/lib'].map((folder) => join(root, folder))
  const multiarch = folders.flatMap(listFolder).filter((folder) => folder.includes('-linux-'))
  const pulseAudio = multiarch.map((folder) => join(folder, 'pulseaudio')) // found by an absolute path when installed
  return [...folders, ...multiarch, ...pulseAudio].join(delimiter)
}

function fetchFromDebian(names: readonly PeerProgram[]): void {
  try {
    for (const file of downloadPackages(names)) execFileSync('dpkg-deb', ['--extract', file, PEER_ROOT])
    relocateAlertmanager()
    writeWrappers()
  } finally {
    rmSync(join(PEERS_DIRECTORY, 'apt'), { recursive: true, force: true })
  }
}

/** Creates the whole environment again, even if only one program is missing. */
function fetchFromConda(): void {
  const packages = Object.entries(CONDA_PEERS).map(([name, version]) => `${name.replace('upstream-', '')}=${version}`)
  createEnvironment(CONDA_PREFIX, packages)
}

function createEnvironment(prefix: string, packages: readonly string[]): void {
  rmSync(prefix, { recursive: true, force: true })
  execFileSync('micromamba', condaArguments(prefix, packages), { stdio: 'pipe', timeout: DOWNLOAD_TIMEOUT_MS })
}

function condaArguments(prefix: string, packages: readonly string[]): string[] {
  return ['create', '--yes', '--prefix', prefix, '--override-channels', '--channel', 'conda-forge', ...packages]
}

/** Downloads the packages and those of their dependencies that the system lacks, using a private package index. */
function downloadPackages(names: readonly string[]): string[] {
  const lists = join(PEERS_DIRECTORY, 'apt/lists')
  const archives = join(PEERS_DIRECTORY, 'apt/archives')
  for (const folder of [join(lists, 'partial'), join(archives, 'partial'), PEER_ROOT])
    mkdirSync(folder, { recursive: true })
  // The system's apt.conf.d stays in effect, for its proxy settings.
  const settings = [
    `Dir::State::Lists=${lists}`,
    `Dir::Cache=${dirname(archives)}`,
    'Debug::NoLocking=1',
    'Acquire::Retries=2',
  ]
  const apt = (...args: string[]): void => {
    const options = ['-qq', ...settings.flatMap((setting) => ['-o', setting])]
    execFileSync('apt-get', [...options, ...args], { stdio: 'pipe', timeout: DOWNLOAD_TIMEOUT_MS })
  }
  apt('update')
  const drivers = names.includes('patroni') ? ['python3-consul'] : [] // or apt would choose the driver for etcd
  apt('install', '--download-only', '--no-install-recommends', ...names, ...drivers)
  return listFolder(archives).filter((file) => file.endsWith('.deb'))
}

/**
 * Debian's Alertmanager reads its templates from a fixed path under /usr/share, and has no flag to change it. This
 * overwrites the path in the unpacked binary with a relative one of the same length. The wrapper sets the directory.
 */
function relocateAlertmanager(): void {
  if (!existsSync(ALERTMANAGER)) return
  const binary = readFileSync(ALERTMANAGER, 'latin1')
  const patched = binary.replaceAll('/usr/share/prometheus/alertmanager', './././././/prometheus/alertmanager')
  writeFileSync(ALERTMANAGER, patched, 'latin1')
}

function writeWrappers(): void {
  mkdirSync(WRAPPERS, { recursive: true })
  const programs = ['bin', 'usr/bin', 'usr/sbin'].flatMap((folder) => listFolder(join(PEER_ROOT, folder)))
  for (const program of programs.filter(isExecutable)) {
    const chdir = program === ALERTMANAGER ? `cd "${join(PEER_ROOT, 'usr/share')}" && ` : ''
    const command = `${chdir}LD_LIBRARY_PATH="${libraryPath(PEER_ROOT)}" exec "${program}" "$@"`
    const script = `#!/bin/sh\n${command.replaceAll(PEERS_DIRECTORY, '${0%/*}/..')}\n` // relative, so that the checkout can move
    writeFileSync(join(WRAPPERS, basename(program)), script, { mode: 0o755 })
  }
}

function listFolder(folder: string): string[] {
  return existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : []
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}

/** The version of PM2 that the checks install from npm. */
export const PM2 = 'pm2@7.0.4'

/** The version of nodemon that the check `single-server` installs from npm. */
export const NODEMON = 'nodemon@3.1.14'

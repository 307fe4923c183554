// `npm run package -- FOLDER` builds an archive and a Debian package of the agent for this machine's architecture. Both
// contain the Node.js that runs this script, and the dependencies as the lockfile has installed them.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { log } from './setup/log.mjs'
import { at, ROOT } from './setup/root.mjs'

const DEBIAN_ARCHITECTURES = { x64: 'amd64', arm64: 'arm64' }
const COMPLETIONS = {
  bash: 'share/bash-completion/completions/hearsay',
  zsh: 'share/zsh/vendor-completions/_hearsay',
  fish: 'share/fish/vendor_completions.d/hearsay.fish',
}
/** Files that no program loads: declarations, source maps, native sources, and builds for musl. */
const UNUSED_FILE = /\.(?:[cm]?ts|map|c|cpp|h|musl\.node)$/

/**
 * The launcher follows a symbolic link to itself. `exec` keeps the process id, so signals reach the agent. Without the
 * flag, SIGUSR1 would open Node.js's inspector until the agent has installed its signal handlers.
 */
const LAUNCHER = `#!/bin/sh
lib=$(dirname "$(readlink -f "$0")")/../lib/hearsay
exec "$lib/hearsay" --disable-sigusr1 "$lib/node_modules/hearsay-agent/dist/main.js" "$@"
`

/** Writes the archive, the Debian package and their checksums to a folder. */
function buildPackages(destination) {
  const { version } = readManifest(at('packages/agent'))
  const name = `hearsay-${version}-linux-${process.arch}`
  const archive = `${name}.tar.gz`
  const deb = `hearsay_${version}_${DEBIAN_ARCHITECTURES[process.arch]}.deb`
  const work = mkdtempSync(join(tmpdir(), 'hearsay-package-'))
  try {
    process.umask(0o022)
    mkdirSync(destination, { recursive: true })
    log(`collecting the agent and Node.js ${process.version}…`)
    install(join(work, name))
    log(`writing ${archive}…`)
    run('tar', '-czf', join(destination, archive), '--sort=name', '--owner=0', '--group=0', '-C', work, name)
    log(`writing ${deb}…`)
    const root = join(work, 'root')
    mkdirSync(root)
    renameSync(join(work, name), join(root, 'usr'))
    addDebianFiles(root, version)
    run('dpkg-deb', '--build', '--root-owner-group', '-Zgzip', '-z6', root, join(destination, deb))
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
  const checksum = (file) =>
    createHash('sha256')
      .update(readFileSync(join(destination, file)))
      .digest('hex')
  write(join(destination, `${name}.sha256`), [archive, deb].map((file) => `${checksum(file)}  ${file}\n`).join(''))
  log(`the packages are in ${destination}`)
}

/** Installs the agent below a prefix such as `/usr`. */
function install(prefix) {
  const [command, lib, doc] = ['bin/hearsay', 'lib/hearsay', 'share/doc/hearsay'].map((path) => join(prefix, path))
  const license = nodeLicense()
  cpSync(realpathSync(process.execPath), join(lib, 'hearsay')) // the name by which ps lists the agent
  for (const folder of dependencyFolders()) copyPackage(folder, lib)
  write(command, LAUNCHER, 0o755)
  for (const [shell, path] of Object.entries(COMPLETIONS)) write(join(prefix, path), run(command, 'completion', shell))
  for (const [from, to] of [
    [at('deploy/systemd/hearsay.service'), join(prefix, 'lib/systemd/system/hearsay.service')],
    [at('deploy/debian/hearsay.yaml'), join(doc, 'hearsay.yaml')],
    [at('deploy/prometheus/hearsay.rules.yaml'), join(doc, 'hearsay.rules.yaml')],
    [at('LICENSE'), join(doc, 'copyright')],
    [license, join(doc, 'LICENSE.nodejs')],
  ])
    cpSync(from, to)
  run('chmod', '-R', 'u+w,go-w,a+rX', prefix) // whatever the checkout's umask was
}

/** Returns the license of the running Node.js. @throws {Error} If this Node.js cannot be shipped. */
function nodeLicense() {
  if (process.platform !== 'linux' || !(process.arch in DEBIAN_ARCHITECTURES))
    throw new Error('the packages can be built only on Linux, on x64 or arm64')
  const prefix = dirname(dirname(realpathSync(process.execPath)))
  const installed = ['LICENSE', 'share/doc/nodejs/LICENSE'].map((path) => join(prefix, path)).find(existsSync)
  const license = installed ?? process.env['NODE_LICENSE']
  const isShared = Object.entries(process.config.variables).some(
    ([name, value]) => name.startsWith('node_shared') && value === true,
  )
  if (license !== undefined && !isShared) return license
  throw new Error(
    `${process.execPath} needs shared libraries or has no license file; use a build from nodejs.org, or set NODE_LICENSE to that file`,
  )
}

/** Returns the folders of the agent and of every installed package that it can load, its optional peers included. */
function dependencyFolders() {
  const agent = at('packages/agent')
  const folders = new Set([agent])
  for (const folder of folders) {
    const { dependencies, optionalDependencies, peerDependencies, peerDependenciesMeta } = readManifest(folder)
    const peers = Object.keys(peerDependencies ?? {}).filter(
      (name) => folder === agent || peerDependenciesMeta?.[name]?.optional !== true,
    )
    for (const name of [...Object.keys({ ...dependencies, ...optionalDependencies }), ...peers]) {
      const found = findPackage(name, folder)
      if (found !== undefined && !name.startsWith('@types/')) folders.add(found)
    }
  }
  return folders
}

/** Returns undefined for a package that is not installed, such as a native module for another platform. */
function findPackage(name, from) {
  const folder = join(from, 'node_modules', name)
  if (existsSync(folder)) return realpathSync(folder)
  return from === dirname(from) ? undefined : findPackage(name, dirname(from))
}

/** Keeps the package's place in the tree, so that every import resolves to the same version as in the checkout. */
function copyPackage(folder, lib) {
  const path = relative(ROOT, folder).replace(
    /^packages\/[^/]+/,
    (workspace) => `node_modules/${readManifest(at(workspace)).name}`,
  )
  const unused = ['node_modules', ...(folder.includes('/node_modules/') ? [] : ['src', 'dist/cjs', 'dist/types'])]
  const filter = (file) => !unused.includes(relative(folder, file)) && !UNUSED_FILE.test(basename(file))
  cpSync(folder, join(lib, path), { recursive: true, filter })
}

function addDebianFiles(root, version) {
  cpSync(at('deploy/debian/hearsay.yaml'), join(root, 'etc/hearsay/hearsay.yaml'))
  const fields = {
    VERSION: version,
    ARCHITECTURE: DEBIAN_ARCHITECTURES[process.arch],
    SIZE: Number.parseInt(run('du', '-sk', root), 10),
  }
  const read = (name) => readFileSync(at('deploy/debian', name), 'utf8')
  write(
    join(root, 'DEBIAN/control'),
    read('control').replaceAll(/@(\w+)@/g, (_, name) => fields[name]),
  )
  write(join(root, 'DEBIAN/conffiles'), '/etc/hearsay/hearsay.yaml\n')
  for (const script of ['postinst', 'prerm', 'postrm']) write(join(root, 'DEBIAN', script), read(script), 0o755)
}

function write(file, text, mode = 0o644) {
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, text)
  chmodSync(file, mode)
}

function readManifest(folder) {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
}

function run(program, ...args) {
  return execFileSync(program, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] })
}

try {
  buildPackages(resolve(process.env.INIT_CWD ?? '.', process.argv[2] ?? at('dist')))
} catch (error) {
  log(error.code === 'ENOENT' && error.spawnargs ? `install ${error.path} to build the packages` : error.message)
  process.exitCode = 1
}

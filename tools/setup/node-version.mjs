// This file uses only ES2015 syntax, so that an old Node can parse it and print the message.
const MIN_VERSION = [20, 19]

/** Exits with a clear message if Node is too old. */
export function checkNode() {
  const [major, minor] = process.versions.node.split('.').map(Number)
  if (major > MIN_VERSION[0] || (major === MIN_VERSION[0] && minor >= MIN_VERSION[1])) return
  process.stderr.write(
    `hearsay needs Node ${MIN_VERSION.join('.')} or newer; this is ${process.version} (${process.execPath})\n`,
  )
  process.exit(1)
}

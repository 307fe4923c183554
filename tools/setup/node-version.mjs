// This file uses only ES2015 syntax, so that an old Node can parse it and print the message.
const MIN_MAJOR = 26

/** Exits with a clear message if Node is too old. */
export function checkNode() {
  if (parseInt(process.versions.node, 10) >= MIN_MAJOR) return
  process.stderr.write(`hearsay needs Node ${MIN_MAJOR} or newer; this is ${process.version} (${process.execPath})\n`)
  process.exit(1)
}

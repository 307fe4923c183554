import { expect, it } from 'vitest'
import { runProgram } from '../support/run-program.ts'
import { HOSTS, installHosts } from './hosts.ts'

/** Runs a script under Keyv 6, and returns its `result`. `open(options)` gives a `Keyv` on the script's one map. */
async function evaluate(script: string): Promise<unknown> {
  const program = `
    import { KeyvStore } from 'hearsay/keyv'
    import { shardedMap } from 'hearsay/plugins'
    import { virtualNetwork } from 'hearsay/testing'
    import { Keyv } from 'keyv'
    const net = virtualNetwork({ plugins: [shardedMap()] })
    const map = (await net.createNode()).shardedMap('keyv')
    const open = (options) => new Keyv(new KeyvStore(map), options)
    console.log(JSON.stringify(await net.settle((async () => { ${script} })())))`
  await installHosts()
  const { stdout, stderr } = await runProgram(process.execPath, ['--input-type=module', '-e', program], {
    cwd: HOSTS,
  })
  expect(stdout, stderr).not.toBe('')
  return JSON.parse(stdout)
}

// regression: clearing-one-keyv-6-clears-the-others
it('lists and clears only the entries of a Keyv 6 that has no namespace', { timeout: 600_000 }, async () => {
  const result = await evaluate(`
    const pages = open()
    const codes = open({ namespace: 'codes' })
    await Promise.all([pages.set('codes::asha', 'page'), codes.set('asha', 42)])
    const listed = await Array.fromAsync(pages.iterator())
    await pages.clear()
    return [listed, await pages.has('codes::asha'), await codes.get('asha')]`)
  expect(result).toEqual([[['codes::asha', 'page']], false, 42])
})

it('moves the entries that version 0.7.0 has stored for a namespace, as the changelog says', {
  timeout: 600_000,
}, async () => {
  const result = await evaluate(`
    await map.set('::codes::asha', JSON.stringify({ value: 42 }))
    const old = open()
    const codes = open({ namespace: 'codes' })
    for await (const [key] of old.iterator())
      if (key.startsWith('codes::') && (await codes.setRaw(key.slice(7), await old.getRaw(key)))) await old.delete(key)
    return [await codes.get('asha'), await Array.fromAsync(old.iterator())]`)
  expect(result).toEqual([42, []])
})

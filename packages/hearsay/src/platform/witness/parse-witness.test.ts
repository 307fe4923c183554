import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { NO_ABORT, problemOf } from '../../../../../test/support/witness-record-contract.ts'
import { createNode, optionsFromEnv, postgresRecord } from '../../index.ts'
import type { Plugin } from '../../node/plugin.ts'
import type { WitnessRecord } from '../../host/witness-record.ts'
import { kubernetesRecord } from './kubernetes-record.ts'
import { parseWitness } from './parse-witness.ts'

describe('the option witness', () => {
  it.each([
    ['kubernetes', 'kubernetes:hearsay'],
    ['Kubernetes\r\n', 'kubernetes:hearsay'],
    ['"kubernetes:shop-staging"', 'kubernetes:shop-staging'],
    ["'postgres://app:s3cret@db/shop'\n", 'postgres:hearsay'],
    ['postgresql://app:s3cret@db:6432/shop?sslmode=require&schema=public&record=shop', 'postgres:shop'],
    ['postgres://app:s3cret@a b:!$&@[::1]/shop', 'postgres:hearsay'],
    ['postgres://app:s3cret@/shop?host=/cloudsql/project:region:db', 'postgres:hearsay'],
    ['postgres:///shop', 'postgres:hearsay'],
    ['etcd:http://etcd-1:2379, http://etcd-2:2379', 'etcd:hearsay'],
    ['etcd:https://etcd-1:2379?record=shop&ca=/etc/ca.pem', 'etcd:shop'],
  ])('accepts %j', (setting, name) => expect(parseWitness(setting).name).toBe(name))

  it.each([
    ['', 'must be "kubernetes", '],
    ['k8s', 'must be "kubernetes", '],
    ['postgres', 'a postgres:// URL'],
    ['host=db user=app password=s3cret', 'a postgres:// URL'],
    ['mysql://app:s3cret@db/shop', 'for another service, pass an object'],
    ['jdbc:postgresql://db/shop?password=s3cret', 'a postgres:// URL'],
    ['kubernetes:', 'lowercase letters'],
    ['kubernetes:../secrets', 'lowercase letters'],
    ['postgres://app:s3cret@db/shop?record=My_Shop', 'lowercase letters'],
    ['postgres://app:s3cret@db-1:5432,db-2:5432/shop', 'with one host'],
    ...['s3cret#1', '1#s3cret', '1/s3cret', '1?s3cret', 'a@/s3cret', 's3cret%ff'].map((password) => [
      `postgres://app:${password}@db/shop`,
      'percent-encode',
    ]),
    ['etcd', 'needs "endpoints"'],
    ['etcd://etcd-1:2379', 'must be http://HOST:PORT'],
    ['etcd:http://app:s3cret@etcd-1:2379', 'without a user'],
    ['etcd:http://etcd-1:2379?user=app&password=s3cret', 'passwordFile'],
    ['etcd:http://etcd-1:2379?user=app&passwordFile=s3cret', 'cannot be read (ENOENT)'],
  ])('rejects %j, and does not quote it', async (witness, advice) => {
    const error = await createNode({ witness }).catch((caught: Error) => caught)
    expect(error).toMatchObject({ code: 'ERR_BAD_OPTION', message: expect.stringContaining(advice) })
    expect((error as Error).message).not.toContain('s3cret')
  })

  it('starts a node while the service is down, and keeps the record open for the other plugins’ close hooks', async () => {
    const problems: string[] = []
    const request = async (record: WitnessRecord | undefined): Promise<void> => {
      await record?.read(NO_ABORT).catch(({ message }: Error) => problems.push(message))
    }
    let afterClose = async (): Promise<void> => {}
    const user: Plugin = {
      name: 'user',
      setup(context) {
        afterClose = () => request(context.settings.witness)
        context.hook('close', afterClose)
        return {}
      },
    }
    const node = await createNode({ witness: 'postgres://app@127.0.0.1:1/shop', plugins: [user] })
    await node.leave()
    await afterClose()
    expect(problems).toEqual([expect.stringContaining('ECONNREFUSED'), expect.stringContaining('after calling end')])
  })

  it('needs a pool in postgresRecord()', () => {
    expect(() => postgresRecord({} as never)).toThrow('must be a Pool of the package pg')
  })

  it.each([
    [undefined, 'this process does not run in a pod'],
    ['127.0.0.1', 'set automountServiceAccountToken: true'],
  ])('explains a pod without a service account, at the host %s', async (host, advice) => {
    const record = kubernetesRecord('shop', { host, port: '1', serviceAccount: join(tmpdir(), 'no-such-account') })
    expect(await problemOf(() => record.read(NO_ABORT))).toContain(advice)
  })
})

describe('HEARSAY_WITNESS', () => {
  const URL = 'postgres://app:s3cret@db/shop'

  function fileWith(text: string): string {
    const folder = mkdtempSync(join(tmpdir(), 'hearsay-witness-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    writeFileSync(join(folder, 'witness'), text)
    return join(folder, 'witness')
  }

  it('is read from the variable or from a file, and can be off', () => {
    expect(optionsFromEnv({ HEARSAY_WITNESS: `"${URL}"\n` }).witness).toBe(URL)
    expect(optionsFromEnv({ HEARSAY_WITNESS_FILE: fileWith(`\ufeff# production\r\n${URL}\r\n`) }).witness).toBe(URL)
    expect(optionsFromEnv({ HEARSAY_WITNESS: 'off' })).toEqual({})
  })

  it('is named in an error', () => {
    const HEARSAY_WITNESS_FILE = fileWith('')
    expect(() => optionsFromEnv({ HEARSAY_WITNESS: 'mysql://db' })).toThrow(/^HEARSAY_WITNESS: witness must be/)
    expect(() => optionsFromEnv({ HEARSAY_WITNESS_FILE })).toThrow(/^HEARSAY_WITNESS_FILE: witness must be/)
    expect(() => optionsFromEnv({ HEARSAY_WITNESS: URL, HEARSAY_WITNESS_FILE })).toThrow('use only one of the two')
  })
})

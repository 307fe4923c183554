import { writeFileSync } from 'node:fs'
import { afterAll, expect, it, type TestContext } from 'vitest'
import { CertificateAuthority } from '../../../../../test/support/certificates.ts'
import { ETCD_USER, EtcdCluster } from '../../../../../test/support/etcd-cluster.ts'
import { requirePeer } from '../../../../../test/support/skips.ts'
import { describeWitnessRecord, NO_ABORT, problemOf } from '../../../../../test/support/witness-record-contract.ts'
import { parseWitness } from './parse-witness.ts'
import type { ServiceRecord } from './service-record.ts'

const FAST = ['--heartbeat-interval=50', '--election-timeout=500']
const STOPPED = 'http://127.0.0.1:1'

let shared: Promise<EtcdCluster> | undefined
afterAll(async () => (await shared)?.[Symbol.asyncDispose]())

function open({ onTestFinished }: TestContext, setting: string): ServiceRecord {
  const record = parseWitness(setting)
  onTestFinished(() => record.close?.())
  return record
}

describeWitnessRecord('a record in an etcd whose first member is stopped', 'etcd', async (name, context) => {
  const { endpoints } = await (shared ??= EtcdCluster.start(requirePeer('etcd', context), 1, FAST))
  return open(context, `etcd:${STOPPED},${endpoints.join()}?record=${name}`)
})

it('explains an outage with one message, whichever member was tried last', async (context) => {
  const record = open(context, `etcd:${STOPPED},http://127.0.0.1:2`)
  const message = 'etcd cannot be used (ECONNREFUSED): check its health, its URLs and the TLS files'
  expect(await problemOf(() => record.read(NO_ABORT))).toBe(message)
})

it('logs in, follows a changed password file, and explains each refusal', async (context) => {
  await using cluster = await EtcdCluster.start(requirePeer('etcd', context), 1, [...FAST, '--bcrypt-cost=4'])
  await cluster.requireLogin('shop')
  const url = `etcd:${cluster.endpoints.join()}`
  const login = `user=${ETCD_USER.user}&passwordFile=${cluster.passwordFile}`
  const problemWith = (record: ServiceRecord): Promise<string> => problemOf(() => record.read(NO_ABORT))
  expect(await problemWith(open(context, url))).toBe('etcd requires a login: add the parameters user and passwordFile')
  expect(await problemWith(open(context, `${url}?${login}`))).toMatch(/may not use the key hearsay\/witness\/hearsay: /)

  writeFileSync(cluster.passwordFile, 'wrong')
  const record = open(context, `${url}?${login}&prefix=shop/`)
  expect(await problemWith(record)).toMatch(/^etcd rejects the user or the password: /)
  writeFileSync(cluster.passwordFile, `${ETCD_USER.password}\n`)
  expect(await record.compareAndSet(undefined, 'one', NO_ABORT)).toBe(true)
})

it('uses mutual TLS', async (context) => {
  using authority = await CertificateAuthority.create(requirePeer('openssl', context))
  const { cert, key, ca } = await authority.issue('etcd')
  const flags = [`--cert-file=${cert}`, `--key-file=${key}`, `--trusted-ca-file=${ca}`, '--client-cert-auth']
  await using cluster = await EtcdCluster.start(requirePeer('etcd', context), 1, [...FAST, ...flags])
  const url = `etcd:${cluster.endpoints.join()}`
  const untrusted = open(context, url)
  expect(await problemOf(() => untrusted.read(NO_ABORT))).toMatch(/certificate.*the TLS files$/)
  const record = open(context, `${url}?ca=${ca}&cert=${cert}&key=${key}`)
  expect(await record.compareAndSet(undefined, 'one', NO_ABORT)).toBe(true)
})

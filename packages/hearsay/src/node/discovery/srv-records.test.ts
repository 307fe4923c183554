import { Resolver } from 'node:dns/promises'
import type { Answer } from 'dns-packet'
import { describe, expect, it } from 'vitest'
import { DnsServer } from '../../../../../test/support/dns-server.ts'
import { SrvRecords } from './srv-records.ts'

const NAME = '_gossip._tcp.example.com'

const srv = (target: string, port: number): Answer => ({ type: 'SRV', name: NAME, data: { target, port } })

function ask(server: DnsServer): SrvRecords {
  const resolver = new Resolver({ timeout: 2000, tries: 2 })
  resolver.setServers([server.address])
  return new SrvRecords(NAME, resolver)
}

describe('members in SRV records', () => {
  it('are found with their ports, as they are at that moment', async () => {
    await using server = await DnsServer.start()
    const records = ask(server)
    server.records.set(NAME, [srv('web-1.example.com', 7946), srv('web-2.example.com', 7000)])
    const both = await records.find()
    expect(both.toSorted((a, b) => b.port - a.port)).toEqual([
      { host: 'web-1.example.com', port: 7946 },
      { host: 'web-2.example.com', port: 7000 },
    ])
    server.records.set(NAME, [srv('web-3.example.com', 1)])
    expect(await records.find()).toEqual([{ host: 'web-3.example.com', port: 1 }])
  })

  it('are none where the target is "."', async () => {
    await using server = await DnsServer.start()
    server.records.set(NAME, [srv('.', 0)])
    expect(await ask(server).find()).toEqual([])
  })

  it('that are not there are an error that says how to look', async () => {
    await using server = await DnsServer.start()
    await expect(ask(server).find()).rejects.toThrow(
      /^srv:_gossip.* names no members to join: .*ENOTFOUND.*; see what "dig SRV _gossip\._tcp\.example\.com" says$/,
    )
  })
})

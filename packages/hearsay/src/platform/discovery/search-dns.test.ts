import { expect, it } from 'vitest'
import { type AddressResolver, searchDns } from './search-dns.ts'

const POD = 'search old.example\nsearch team.svc.example svc.example # pods\noptions timeout:1 ndots:3\n'
const RECORDS: Readonly<Record<string, string>> = {
  'web.test': '192.0.2.1',
  'web.test.': '192.0.2.1',
  'web.test.svc.example': '10.0.0.1',
  'db.test': '192.0.2.2',
  'db.test.team.svc.example': 'ETIMEOUT',
  'www.example.com': '192.0.2.3',
  'a.b.c.example': '192.0.2.4',
  'a.b.c.example.svc.example': '10.0.0.4',
}

const resolver: AddressResolver = {
  async resolve4(name) {
    const record = RECORDS[name] ?? 'ENOTFOUND'
    if (record.startsWith('E')) throw Object.assign(new Error(record), { code: record })
    return [record]
  },
  resolve6: () => Promise.reject(Object.assign(new Error('no data'), { code: 'ENODATA' })),
}

it.each([
  ['prefers a search domain for a name with few dots', 'web.test', POD, ['10.0.0.1']],
  ['does not search for a name with a final dot', 'web.test.', POD, ['192.0.2.1']],
  ['tries the name itself last', 'www.example.com', POD, ['192.0.2.3']],
  ['tries a name with enough dots first', 'a.b.c.example', POD, ['192.0.2.4']],
  ['does not skip a domain whose name server is silent', 'db.test', POD, []],
  ['needs no configuration', 'web.test', '', ['192.0.2.1']],
])('%s', async (_, host, resolvConf, addresses) => {
  expect(await searchDns(host, resolvConf, resolver)).toEqual(addresses)
})

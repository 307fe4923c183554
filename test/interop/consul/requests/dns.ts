import type { DiffRequest } from '../diff-request.ts'

const TRUNCATION = 'sets the TC flag'
const PARENTS = 'a name that has only names below it'
const TYPES = 'only records of the requested name and type'
const FOREIGN = 'A name outside the domain'

const register = (Node: string, Address: string, Service: object, more: object = {}): DiffRequest => ({
  method: 'PUT',
  path: '/v1/catalog/register',
  body: { Node, Address, Service, ...more },
})
const check = (ServiceID: string, Status: string): object => ({
  Check: { Name: `${ServiceID}-check`, ServiceID, Status },
})

/** Each query is `NAME TYPE`. */
const queries = (lines: readonly string[], options: Partial<DiffRequest> = {}): DiffRequest[] =>
  lines.map((line) => ({ name: line.split(' ')[0] as string, type: line.split(' ')[1] as string, ...options }))

const meta = { NodeMeta: { rack: 'r1', 'rfc1035-note': 'bare' } }

/** DNS queries, after the registrations that they look up. */
export const requests: readonly DiffRequest[] = [
  register('a', '10.0.0.1', { Service: 'web', Port: 80, Tags: ['Prod', 'v1.2'] }),
  register('a', '10.0.0.1', { Service: 'web', ID: 'web2', Port: 81 }),
  register('a', '10.0.0.1', { Service: 'down', Port: 1 }, check('down', 'critical')),
  register('a', '10.0.0.1', { Service: 'host', Address: 'h.example.com', Port: 2 }),
  register('a', '10.0.0.1', { Service: 'alias', Address: 'own.service.consul', Port: 3 }),
  register('a', '10.0.0.1', { Service: 'own', Address: '10.0.0.1', Port: 4 }),
  register('a', '10.0.0.1', { Service: 'mixed', Port: 5 }),
  register(
    'b.example',
    '10.0.0.2',
    { Service: 'web', Address: '10.1.0.2', Port: 82, Weights: { Passing: 5, Warning: 2 } },
    check('web', 'warning'),
  ),
  register('sick', '10.0.0.3', { Service: 'web', Port: 83 }, check('', 'critical')),
  register('racked', '10.0.0.4', { Service: 'cache', Port: 6379 }, meta),
  register('dual', '10.0.0.5', { Service: 'dual', Port: 6 }, { TaggedAddresses: { lan_ipv6: 'fd00::5' } }),
  register('v6', 'fd00::6', { Service: 'six', Port: 7 }),
  register('v6', 'fd00::6', { Service: 'six', ID: 'six2', Address: 'fd00::7', Port: 8 }),
  register('rds', 'db.example.com', { Service: 'db', Port: 5432 }),
  register('rds', 'db.example.com', { Service: 'mixed', Port: 5 }),
  ...Array.from({ length: 30 }, (_, i) =>
    register('big', '10.0.0.9', { Service: 'many', ID: `m${i}`, Address: `10.9.0.${i}`, Port: 9 }),
  ),
  { method: 'PUT', path: '/v1/agent/service/register', body: { Name: 'local', Port: 10 } },

  ...queries([
    'web.service.consul A',
    'web.service.dc1.consul A',
    'WeB.sErvice.coNsul A',
    'web.service.consul AAAA',
    'web.service.consul MX',
    'web.service.consul SRV',
    '_web._tcp.service.consul SRV',
    '_web._tcp.consul SRV',
    '_web._tcp.dc1.consul SRV',
    '_WeB._TCP.service.dc1.consul SRV',
    '_web._prod.service.consul SRV',
    '_web._udp.service.consul SRV',
    'prod.web.service.consul A',
    'v1.2.web.service.dc1.consul SRV',
    'canary.web.service.consul A',
    'down.service.consul A',
    'down.service.consul SRV',
    'unknown.service.consul A',
    'local.service.consul A',
    'local.service.consul SRV',
    'own.service.consul SRV',
    'cache.service.consul SRV',
    'host.service.consul A',
    'host.service.consul SRV',
    'alias.service.consul A',
    'db.service.consul A',
    'db.service.consul AAAA',
    'db.service.consul SRV',
    'mixed.service.consul A',
    'mixed.service.consul SRV',
    'six.service.consul A',
    'six.service.consul AAAA',
    'six.service.consul SRV',
    'dual.service.consul A',
    'dual.service.consul AAAA',
    'dual.service.consul SRV',
    'n1.node.consul A',
    'A.node.dc1.consul A',
    'b.example.node.consul A',
    'sick.node.consul A',
    'racked.node.consul A',
    'racked.node.consul TXT',
    'v6.node.consul AAAA',
    'dual.node.consul AAAA',
    'rds.node.consul A',
    'unknown.node.consul A',
    '0a010002.addr.dc1.consul A',
    'fd000000000000000000000000000007.addr.dc1.consul AAAA',
    '2.0.0.10.in-addr.arpa PTR',
    '2.0.1.10.in-addr.arpa PTR',
    `6.${'0.'.repeat(29)}d.f.ip6.arpa PTR`,
    'consul SOA',
    'consul NS',
    'web.query.consul A',
    'web.connect.consul A',
    'web.service.a.b.consul A',
    'web.service.dc9.consul A',
    'a.node.dc9.consul A',
  ]),
  ...queries(
    [
      'many.service.consul A',
      'many.service.consul SRV',
      'web.service.consul ANY',
      'racked.node.consul ANY',
      'consul AXFR',
    ],
    { isTcp: true },
  ),
  ...queries(['many.service.consul A', 'many.service.consul SRV', 'unknown.service.consul A'], { udpSize: 4096 }),

  ...queries(['many.service.consul A', 'many.service.consul SRV', 'a.node.consul ANY'], { differs: TRUNCATION }),
  ...queries(
    ['consul A', 'service.consul A', 'dc1.consul A', 'dc9.consul A', '_tcp.service.consul A', 'example.node.consul A'],
    {
      differs: PARENTS,
    },
  ),
  ...queries(['web.service.consul TXT', 'web.service.consul SOA', '0a010002.addr.consul AAAA', 'a.node.consul AAAA'], {
    differs: TYPES,
  }),
  ...queries(['example.com A', '9.9.9.10.in-addr.arpa PTR'], { differs: FOREIGN }),
]

import { expect, it } from 'vitest'
import { fastifyFromRedis } from './from-redis.ts'

it.for([
  ['10.0.0.7', 'fastify|10.0.0.7'],
  ['POST/log-in-10.0.0.7', 'fastify POST /log-in|10.0.0.7'],
  ['GET,HEAD/a-b-2001:db8::/64', 'fastify GET,HEAD /a-b|2001:db8::/64'],
  ['OPTIONS*-::1', 'fastify OPTIONS *|::1'],
] as const)('finds the route and the client in the key %s', ([rest, key]) => {
  expect(fastifyFromRedis({})[0].keyOf(rest)).toBe(key)
})

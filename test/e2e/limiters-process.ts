/** A server that allows five requests per minute. Arguments: the limiter's package, and a seed. */
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import rateLimit from '@fastify/rate-limit'
import { Controller, Get, Module } from '@nestjs/common'
import { APP_GUARD, NestFactory } from '@nestjs/core'
import { ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler'
import fastify from 'fastify'
import { createNode } from 'hearsay'
import { createStore } from 'hearsay/fastify-rate-limit'
import { ThrottlerStore } from 'hearsay/nestjs-throttler'
import { shardedMap } from 'hearsay/plugins'
import { RateLimiterHearsay } from 'hearsay/rate-limiter-flexible'

const [name = '', ...join] = process.argv.slice(2)
const node = await createNode({ bind: '127.0.0.1:0', join, plugins: [shardedMap()] })
const map = node.shardedMap('limits')

const SERVERS: Readonly<Record<string, () => Promise<Server>>> = {
  async '@fastify/rate-limit'() {
    const app = fastify()
    await app.register(rateLimit, { store: createStore(map), max: 5, timeWindow: 60_000 })
    await app.get('/', () => 'ok').listen({ port: 0, host: '127.0.0.1' })
    return app.server
  },
  async '@nestjs/throttler'() {
    class Pages {
      index(): string {
        return 'ok'
      }
    }
    class App {
      readonly name = 'app'
    }
    Get()(Pages.prototype, 'index', Object.getOwnPropertyDescriptor(Pages.prototype, 'index') as PropertyDescriptor)
    Controller()(Pages)
    const storage = new ThrottlerStore(map)
    const imports = [ThrottlerModule.forRoot({ storage, throttlers: [{ ttl: 60_000, limit: 5 }] })]
    Module({ imports, controllers: [Pages], providers: [{ provide: APP_GUARD, useClass: ThrottlerGuard }] })(App)
    return (await (await NestFactory.create(App, { logger: false })).listen(0, '127.0.0.1')) as Server
  },
  async 'rate-limiter-flexible'() {
    const limiter = new RateLimiterHearsay({ storeClient: map, points: 5, duration: 60 })
    const server = createServer((_, response) => {
      limiter.consume('client').then(
        () => response.end('ok'),
        (result: { msBeforeNext: number }) =>
          response.writeHead(429, { 'retry-after': String(Math.ceil(result.msBeforeNext / 1000)) }).end(),
      )
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return server
  },
}

const [server] = await Promise.all([SERVERS[name]?.(), map.ready()])
process.on('disconnect', () => process.exit())
process.send?.({ port: ((server as Server).address() as AddressInfo).port, address: node.address })

import * as hearsay from 'hearsay'
import * as bentocache from 'hearsay/bentocache'
import * as rateLimit from 'hearsay/express-rate-limit'
import * as fastify from 'hearsay/fastify'
import * as graphql from 'hearsay/graphql-subscriptions'
import * as grpc from 'hearsay/grpc'
import * as http from 'hearsay/http'
import * as fastifyLimit from 'hearsay/fastify-rate-limit'
import * as throttler from 'hearsay/nestjs-throttler'
import * as keyv from 'hearsay/keyv'
import * as unstorage from 'hearsay/unstorage'
import * as betterAuth from 'hearsay/better-auth'
import * as unstable from 'hearsay/unstable'
import * as reconcile from 'hearsay-extras/reconcile'
import * as extras from 'hearsay-extras'
import * as plugins from 'hearsay/plugins'
import * as testing from 'hearsay/testing'
import { exercise } from './app.cjs'

// No top-level await, so that this file can also be bundled as CommonJS.
void exercise(hearsay, testing, plugins).then(() => {
  if (
    [
      bentocache,
      rateLimit,
      fastifyLimit,
      throttler,
      fastify,
      graphql,
      grpc,
      http,
      keyv,
      unstorage,
      betterAuth,
      unstable,
      reconcile,
      extras,
    ].every((module) => Object.keys(module).length > 0)
  )
    console.log('ok')
})

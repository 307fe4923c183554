import * as hearsay from 'hearsay'
import * as bentocache from 'hearsay/bentocache'
import * as graphql from 'hearsay/graphql-subscriptions'
import * as grpc from 'hearsay/grpc'
import * as http from 'hearsay/http'
import * as protocols from 'hearsay/unstable'
import * as reconcile from 'hearsay-extras/reconcile'
import * as sim from 'hearsay-extras'
import * as plugins from 'hearsay/plugins'
import * as testing from 'hearsay/testing'
import { exercise } from './app.cjs'

// No top-level await, so that this file can also be bundled as CommonJS.
void exercise(hearsay, testing, plugins).then(() => {
  if ([bentocache, graphql, grpc, http, protocols, reconcile, sim].every((module) => Object.keys(module).length > 0))
    console.log('ok')
})

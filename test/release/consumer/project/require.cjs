const { exercise } = require('./app.cjs')

const modules = [
  require('hearsay/fastify'),
  require('hearsay/http'),
  require('hearsay/unstable'),
  require('hearsay-extras/alertmanager'),
  require('hearsay-extras/reconcile'),
  require('hearsay-extras'),
]
modules.push(require('hearsay/bentocache'), require('hearsay/graphql-subscriptions'), require('hearsay/grpc'))
modules.push(require('hearsay/express-rate-limit'), require('hearsay/keyv'))
modules.push(require('hearsay/unstorage'), require('hearsay/better-auth'))
modules.push(require('hearsay/fastify-rate-limit'), require('hearsay/nestjs-throttler'))

void exercise(require('hearsay'), require('hearsay/testing'), require('hearsay/plugins')).then(() => {
  if (modules.every((module) => Object.keys(module).length > 0)) console.log('ok')
})

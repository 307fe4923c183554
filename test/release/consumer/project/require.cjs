const { exercise } = require('./app.cjs')

const modules = [
  require('hearsay/http'),
  require('hearsay/protocols'),
  require('hearsay/reconcile'),
  require('hearsay/sim'),
]
modules.push(require('hearsay/bentocache'), require('hearsay/graphql-subscriptions'), require('hearsay/grpc'))

void exercise(require('hearsay'), require('hearsay/testing')).then(() => {
  if (modules.every((module) => Object.keys(module).length > 0)) console.log('ok')
})

/** hearsay/graphql-subscriptions: a `PubSubEngine` that delivers to the subscribers on all members, without Redis. */
export { HearsayPubSub, type HearsayPubSubOptions } from './hearsay-pubsub.ts'

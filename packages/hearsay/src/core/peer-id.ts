/**
 * A small integer that the runtime assigns to a peer's address (see `AddressBook`). Layers use it to index arrays
 * instead of keeping maps keyed by strings. Only the runtime knows the address.
 */
export type PeerId = number & { readonly [peerBrand]: true }
declare const peerBrand: unique symbol

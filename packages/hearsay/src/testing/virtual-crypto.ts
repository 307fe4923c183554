import { sameBytes } from 'hearsay-common'
import {
  HANDSHAKE_MESSAGE_BYTES,
  type Handshake,
  type HostCrypto,
  type RecordCipher,
  SIGNATURE_BYTES,
  SIGNING_KEY_BYTES,
  type SigningKey,
  type Verifier,
} from '../host/host.ts'

const NONCE_END = 13
const TAG_BYTES = 16
const EMPTY = new Uint8Array(0)

/**
 * A fast, deterministic stand-in for real cryptography. Its output has the same size as real output. It rejects wrong
 * keys, modified bytes and replayed records. It provides no secrecy and no protection against an attacker.
 */
export class VirtualCrypto implements HostCrypto {
  readonly #random: () => number

  /** @param random - A uint32 source. */
  constructor(random: () => number) {
    this.#random = random
  }

  randomBytes(length: number): Uint8Array {
    const bytes = new Uint8Array(length)
    for (let i = 0; i < length; i++) bytes[i] = this.#random()
    return bytes
  }

  encrypt(key: Uint8Array, plain: Uint8Array, aad: Uint8Array): Uint8Array {
    const encrypted = new Uint8Array(NONCE_END + plain.length + TAG_BYTES)
    encrypted[0] = 1
    for (let i = 1; i < NONCE_END; i++) encrypted[i] = this.#random()
    encrypted.set(plain, NONCE_END)
    return sign(key, aad, encrypted, 1)
  }

  decrypt(key: Uint8Array, encrypted: Uint8Array, aad: Uint8Array): Uint8Array | undefined {
    if (encrypted.length < NONCE_END + TAG_BYTES || !verify(key, aad, encrypted, 1)) return undefined
    return encrypted.slice(NONCE_END, -TAG_BYTES)
  }

  handshake(role: 'initiator' | 'responder', psk: Uint8Array, prologue: Uint8Array): Handshake {
    /** A hash of the key and of all messages so far. */
    let transcript = tagOf(psk, prologue, EMPTY, 0, 0).slice()
    return {
      write: () => {
        const message = sign(transcript, EMPTY, this.randomBytes(HANDSHAKE_MESSAGE_BYTES), 0)
        transcript = message.slice(-TAG_BYTES)
        return message
      },
      read: (message) => {
        if (message.length !== HANDSHAKE_MESSAGE_BYTES || !verify(transcript, EMPTY, message, 0)) return false
        transcript = message.slice(-TAG_BYTES)
        return true
      },
      split: () => recordCipher(transcript, role === 'initiator'),
      get hash() {
        return transcript
      },
    }
  }

  hash(bytes: Uint8Array): Uint8Array {
    return longTag(EMPTY, bytes, 32)
  }

  signingKey(privateKey: Uint8Array): SigningKey {
    const publicKey = longTag(privateKey, EMPTY, SIGNING_KEY_BYTES)
    return { publicKey, sign: (message) => longTag(publicKey, message, SIGNATURE_BYTES) }
  }

  verifier(publicKey: Uint8Array): Verifier {
    const key = publicKey.slice()
    return (message, signature) => sameBytes(longTag(key, message, SIGNATURE_BYTES), signature)
  }
}

/** Returns an authentication tag for `message`, repeated to fill `length` bytes. */
function longTag(key: Uint8Array, message: Uint8Array, length: number): Uint8Array {
  const tag = tagOf(key, EMPTY, message, 0, message.length)
  const bytes = new Uint8Array(length)
  for (let at = 0; at < length; at += TAG_BYTES) bytes.set(tag, at)
  return bytes
}

/**
 * Creates the cipher for one end of a connection. One end uses even record numbers, and the other uses odd ones. Each
 * end therefore rejects its own records if they are echoed back.
 */
function recordCipher(key: Uint8Array, isInitiator: boolean): RecordCipher {
  let sent = isInitiator ? 0 : 1
  let received = 1 - sent
  return {
    encrypt(plain) {
      const record = new Uint8Array(plain.length + TAG_BYTES)
      record.set(plain)
      sent += 2
      return [sign(key, counterBytes(sent), record, 0)]
    },
    decrypt(record) {
      if (record.length < TAG_BYTES || !verify(key, counterBytes(received + 2), record, 0)) return undefined
      received += 2
      return record.slice(0, -TAG_BYTES)
    },
  }
}

const counter = new Uint32Array(1)
const counterView = new Uint8Array(counter.buffer)

/** Encodes a counter in a shared buffer, which the next call overwrites. */
function counterBytes(value: number): Uint8Array {
  counter[0] = value
  return counterView
}

/** Writes an authentication tag into the last bytes of `message`. The tag covers the message from offset `start`. */
function sign(key: Uint8Array, aad: Uint8Array, message: Uint8Array, start: number): Uint8Array {
  const end = message.length - TAG_BYTES
  message.set(tagOf(key, aad, message, start, end), end)
  return message
}

function verify(key: Uint8Array, aad: Uint8Array, message: Uint8Array, start: number): boolean {
  const end = message.length - TAG_BYTES
  const expected = tagOf(key, aad, message, start, end)
  for (let i = 0; i < TAG_BYTES; i++) if (expected[i] !== message[end + i]) return false
  return true
}

const state = new Int32Array(TAG_BYTES / 4)
const stateView = new Uint8Array(state.buffer)

/** Computes an authentication tag. The result is a shared buffer, which the next call overwrites. */
function tagOf(key: Uint8Array, aad: Uint8Array, message: Uint8Array, start: number, end: number): Uint8Array {
  state.fill(0x2545f491)
  absorb(key, 0, key.length)
  absorb(aad, 0, aad.length)
  absorb(message, start, end)
  return stateView
}

/** Mixes bytes into the state. Each step is invertible, so changing a single byte always changes the state. */
function absorb(bytes: Uint8Array, start: number, end: number): void {
  let a = (state[0] as number) ^ (end - start)
  let b = state[1] as number
  for (let i = start; i < end; i++) {
    a = Math.imul(a ^ (bytes[i] as number), 0x9e3779b1)
    b = (((b << 13) | (b >>> 19)) + a) | 0
  }
  state[0] = a ^ (b >>> 15)
  state[1] = b
  state[2] = Math.imul((state[2] as number) ^ a, 0x85ebca77)
  state[3] = Math.imul((state[3] as number) ^ b, 0xc2b2ae3d)
}

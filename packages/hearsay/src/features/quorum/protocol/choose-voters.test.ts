import { expect, it } from 'vitest'
import { type Candidate, chooseVoters } from './choose-voters.ts'

/**
 * `a1` and `a2` share the host `a`. `w` is a witness, a capital letter only needs a lease, and a trailing `!` marks a machine
 * that is leaving.
 */
function candidates(text: string): Candidate[] {
  return text.split(' ').map((name, id) => ({
    id,
    name,
    host: name.charAt(0),
    address: name,
    zone: '',
    storage: 2,
    createdAt: id,
    isWitness: name.startsWith('w'),
    record: 0,
    isLeaseOnly: /^[A-Z]/.test(name),
    unfitness: name.endsWith('!') ? 2 : 0,
  }))
}

it.each([
  ['a', 'a'],
  ['a b', 'a b'],
  ['a b c d', 'a b c'],
  ['a b c d e f g', 'a b c d e'],
  ['a1 a2 a3 b c', 'a1 b c'],
  ['w a b', 'w a b'],
  ['w a', 'a'],
  ['w', ''],
  ['P Q', 'P Q'],
  ['P a', 'a'],
  ['P1 P2 a', 'a'],
  ['P a!', 'P'],
  ['P Q a', 'P Q a'],
  ['P Q R S T U a b', 'P Q R a b'],
  ['a! b', 'b'],
  ['a! b!', 'a! b!'],
])('chooses among "%s" the voters "%s"', (pool, voters) => {
  expect(
    chooseVoters([], candidates(pool))
      .map(({ name }) => name)
      .join(' '),
  ).toBe(voters)
})

/** A machine's zone is the digit in its name. With a trailing `?`, it cannot use the record. */
it.each([
  ['a', 'a'],
  ['a b', 'a b record'],
  ['a b?', 'a b?'],
  ['a b c', 'a b c'],
  ['w a b', 'w a b'],
  ['a b c d', 'a b c d record'],
  ['a b c d e f', 'a b c d e'],
  ['a1 b1', 'a1 b1 record'],
  ['a1 b2 c3', 'a1 b2 c3'],
  ['a1 b1 c2', 'a1 c2 record'],
  ['a1 b1 c1 d2', 'a1 d2 record'],
  ['a1 b1 c1 d2 e2', 'a1 b1 d2 e2 record'],
  ['a1 b1 c1 d2 e3', 'a1 b1 d2 e3 record'],
  ['a1 b1 c2?', 'a1 b1 c2?'],
  ['a aa b', 'a b record'],
  ['a! b', 'b'],
])('with a record, chooses among "%s" the voters "%s"', (pool, voters) => {
  const users = candidates(pool).map((one) => ({
    ...one,
    zone: one.name.replaceAll(/\D/g, ''),
    record: one.name.endsWith('?') ? 0 : 99,
  }))
  expect(
    chooseVoters([], users)
      .map(({ name }) => name)
      .join(' '),
  ).toBe(voters)
})

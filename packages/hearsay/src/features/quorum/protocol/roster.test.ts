import { expect, it } from 'vitest'
import { type Candidate, chooseVoters } from './choose-voters.ts'

/** `a1` and `a2` share the host `a`. `w` is a witness, and a trailing `!` marks a machine that is leaving. */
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
  ['a! b', 'b'],
  ['a! b!', 'a! b!'],
])('chooses among "%s" the voters "%s"', (pool, voters) => {
  expect(
    chooseVoters([], candidates(pool))
      .map(({ name }) => name)
      .join(' '),
  ).toBe(voters)
})

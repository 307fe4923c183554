import { utf8Length } from '../base/utf8.ts'
import { HearsayError } from './errors.ts'
import { DELIVERIES, ORDERS, SLOW_POLICIES, type TopicOptions } from './topic-api.ts'

/** Bytes of a name in UTF-8. */
const NAME_LIMIT = 128
/** As long as a timer can wait, ms. */
const LONGEST_MS = 2_147_483_647

/** @throws HearsayError ERR_BAD_OPTION saying what is wrong with a topic's name or options, and what it may be */
export function checkTopic(name: string, options: TopicOptions): void {
  checkName('topic', name)
  const { order = 'sender', slow = 'lose', delivery = 'repaired', limit = 1, patienceMs = 0 } = options
  checkChoice('order', order, ORDERS)
  checkChoice('slow', slow, SLOW_POLICIES)
  checkChoice('delivery', delivery, DELIVERIES)
  if (!(limit >= 1)) throw bad(`limit is ${limit}, but must be at least 1`)
  if (!(patienceMs >= 0 && patienceMs <= LONGEST_MS)) {
    throw bad(`patienceMs is ${patienceMs}, but must be 0 to ${LONGEST_MS}`)
  }
}

/** @throws HearsayError ERR_BAD_OPTION if the name of a topic, value or quantity is empty or too long */
export function checkName(thing: string, name: string): void {
  const length = utf8Length(name)
  if (length >= 1 && length <= NAME_LIMIT) return
  throw bad(`a ${thing}'s name takes ${length} bytes, but must take 1 to ${NAME_LIMIT}`)
}

function checkChoice(option: string, value: string, choices: readonly string[]): void {
  if (!choices.includes(value)) throw bad(`${option} is "${value}", but must be one of ${choices.join(', ')}`)
}

function bad(message: string): HearsayError {
  return new HearsayError('ERR_BAD_OPTION', message)
}

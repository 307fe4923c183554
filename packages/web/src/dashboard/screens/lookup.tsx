import { useLayoutEffect, useRef } from 'preact/hooks'

interface LookupProps {
  readonly label: string
  /** The text of the button. */
  readonly action: string
  readonly value?: string
  readonly onSubmit: (text: string) => unknown
}

/** A form with a single text field. Typed text is kept until the `value` prop changes. */
export function Lookup({ label, action, value = '', onSubmit }: LookupProps) {
  const input = useRef<HTMLInputElement>(null)
  useLayoutEffect(() => {
    if (input.current !== null) input.current.value = value
  }, [value])
  const submit = (event: Event): void => {
    event.preventDefault()
    onSubmit(input.current?.value ?? '')
  }
  return (
    <form class="row" onSubmit={submit}>
      <input ref={input} aria-label={label} placeholder={label} spellcheck={false} />
      <button>{action}</button>
    </form>
  )
}

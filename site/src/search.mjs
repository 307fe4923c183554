/** The options of the search index. VitePress sends each function to the browser as text, so none may use an import. */
export const miniSearch = {
  options: {
    // "pub/sub" is also one word, so that "pubsub" finds it. Names from code get a marked copy.
    tokenize: (text) => [
      ...(text.match(/[\p{L}\p{N}]+/gu) ?? []),
      ...(text.match(/pub\/sub/gi) ?? []).map(() => 'pubsub'),
      ...(text.match(/\bnode\.\w+|\b[a-z]+[A-Z]\w*/g) ?? []).map((name) => `#name:${name}`),
    ],
    // "session" finds "sessions", and "rate limiting" finds "rate limit".
    processTerm: (term) => term.toLowerCase().replace(/(?<=\w{4})ings?$|(?<=\w{2}[^s])s$/, ''),
  },
  searchOptions: {
    combineWith: 'AND',
    // A short word is one typo away from many others, as "node" is from "mode".
    fuzzy: (term) => (term.length > 5 ? 1 : false),
    // The pages about a feature come first, and the top of a page before its sections. The API reference wins for a name from code.
    boostDocument(id, term, { titles }) {
      const isBackground =
        /\/(?:reference|internals|source|studies|examples|deploy)\/|\/(?:overview|contents|changelog|contributing|alternatives|glossary|limits|performance|lab)\./.test(
          id,
        )
      const isOperations =
        /\/(?:agent-operations|consul-and-serf|forming-a-cluster|security|threat-model|extras)\./.test(id)
      if (!id.includes('/api/')) return (isBackground ? 1 : isOperations ? 2 : 4) * (titles.length === 0 ? 2 : 1)
      return (term.startsWith('#name:') ? 10 : 1) * (id.includes('/hearsay.html') ? 1.5 : 1)
    },
  },
}

/** Reduces an API page to the headings of its exports and methods, so that the index stays small. */
export function namesOf(path, source) {
  const headings = source.match(/^(?:# .*|#{3,5} .* \{#.*)$/gm)
  const text = (heading) => (path === 'api/node.md' ? `node.${/\w+/.exec(heading)[0]}` : 'API reference')
  return headings.map((heading) => `${heading}\n\n${text(heading)}\n`).join('\n')
}

import { readFileSync } from 'node:fs'
import { defineConfig } from 'vitepress'
import { at } from '../../tools/setup/root.mjs'
import { repositoryMarkdown, slugify } from '../src/markdown.mjs'
import { SIDEBAR, STAGE } from '../src/paths.mjs'
import { miniSearch, namesOf } from '../src/search.mjs'

const { version, description } = JSON.parse(readFileSync(at('packages/hearsay/package.json'), 'utf8'))

export default defineConfig({
  title: 'hearsay',
  description,
  lang: 'en',
  srcDir: STAGE,
  outDir: at('site/dist'),
  cacheDir: at('site/.build/cache'),
  metaChunk: true,
  transformHead: ({ siteData }) => [['link', { rel: 'icon', href: `${siteData.base}icon.svg` }]],
  markdown: {
    theme: { light: 'github-light-high-contrast', dark: 'github-dark-default' },
    anchor: { slugify },
    attrs: { allowedAttributes: ['id'] },
    config: repositoryMarkdown,
  },
  vite: { plugins: [singleSidebarButton()], build: { chunkSizeWarningLimit: 4000, reportCompressedSize: false } },
  themeConfig: {
    logo: { src: '/icon.svg', alt: '' },
    nav: [
      { text: 'Documentation', link: '/contents' },
      { text: 'API', link: '/api/', activeMatch: '^/api/' },
      { text: 'Playground', link: '/playground/index.html', target: '_self' },
      { text: 'Case studies', link: '/lab#case-studies', activeMatch: 'studies' },
      { text: 'Benchmarks', link: '/performance' },
      {
        text: version,
        items: [
          { text: 'Changelog', link: '/changelog' },
          { text: 'Security', link: '/security' },
          { text: 'Contributing', link: '/contributing' },
        ],
      },
    ],
    sidebar: JSON.parse(readFileSync(SIDEBAR, 'utf8')),
    outline: [2, 3],
    footer: { message: 'Released under the Apache License 2.0.' },
    search: {
      provider: 'local',
      options: {
        miniSearch,
        _render(source, env, md) {
          const html = md.render(env.relativePath.startsWith('api/') ? namesOf(env.relativePath, source) : source, env)
          return env.frontmatter?.search === false ? '' : html.replaceAll(/ v-html="[^"]*"/g, '')
        },
      },
    },
  },
})

/** The default theme nests one button in another in the heading of a sidebar group, which confuses screen readers. */
function singleSidebarButton() {
  return {
    name: 'single-sidebar-button',
    enforce: 'pre',
    transform(code, id) {
      if (!id.endsWith('/VPSidebarItem.vue')) return undefined
      return code
        .replace(' role="button"', ` :role="item.link && 'button'"`)
        .replace(' aria-label="toggle section"', ` :aria-label="item.link && 'toggle section'"`)
        .replace(' tabindex="0"', ' :tabindex="item.link && 0"')
    },
  }
}

// VitePress's configuration. The pages are written for GitHub, so it makes VitePress read them in the same way.
// scripts/site.ts copies this file, and writes site.json beside it.
import site from './site.json';

const slugify = (heading) =>
  heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}\s_-]/gu, '')
    .replaceAll(' ', '-');

function config({ renderer: { rules }, utils }) {
  // Vue would evaluate {{ this }}.
  for (const name of ['text', 'code_inline']) {
    const render = rules[name];
    rules[name] = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
  }
  const { fence } = rules;
  rules.fence = (tokens, at, ...rest) => {
    const { info, content } = tokens[at];
    return info === 'mermaid' ? `<MermaidDiagram source="${utils.escapeHtml(content)}" />` : fence(tokens, at, ...rest);
  };
}

export default {
  title: 'Flotilla',
  description: 'Event streaming in TypeScript, on Raft',
  base: site.base,
  outDir: site.outDir,
  metaChunk: true,
  ignoreDeadLinks: 'localhostLinks',
  markdown: { anchor: { slugify }, attrs: { disable: true }, config },
  themeConfig: {
    nav: [{ text: 'Manual', link: '/docs/' }],
    sidebar: site.sidebar,
    outline: [2, 3],
    search: { provider: 'local' },
  },
};

/** `npm run site` builds the manual into dist/site with VitePress, which it installs first. With `-- --serve`, it then serves the site. */
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { root, runOrExit } from './repository.ts';
import { sidebarOf, siteFiles } from './site/pages.ts';
import { trackedFiles } from './tracked.ts';

const dependencies = { vitepress: '1.6.4', '@mermaid-js/tiny': '11.12.0' };
const project = join(root, 'dist/site-project');
const pages = join(project, 'pages');

function write(path: string, content: string | Buffer): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}

const { values } = parseArgs({ options: { serve: { type: 'boolean' }, base: { type: 'string', default: '/' } } });
write(join(project, 'package.json'), JSON.stringify({ private: true, type: 'module', dependencies }));
runOrExit(['npm', 'install', '--ignore-scripts', '--no-audit', '--no-fund'], project);

rmSync(pages, { recursive: true, force: true });
const files = siteFiles(root, trackedFiles());
for (const [path, content] of files) write(join(pages, path), content);
write(
  join(pages, '.vitepress/site.json'),
  JSON.stringify({ base: values.base, outDir: join(root, 'dist/site'), sidebar: sidebarOf(files) }),
);
cpSync(join(root, 'scripts/site/config.js'), join(pages, '.vitepress/config.js'));
cpSync(join(root, 'scripts/site/theme.js'), join(pages, '.vitepress/theme/index.js'));
cpSync(join(project, 'node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js'), join(pages, 'public/mermaid.js'));

const vitepress = [process.execPath, join(project, 'node_modules/vitepress/bin/vitepress.js')];
runOrExit([...vitepress, 'build'], pages);
console.log('The site is in dist/site.');
if (values.serve) runOrExit([...vitepress, 'preview'], pages);

/**
 * Collects the site's pages: the README, and all that its links reach. A linked source file or folder becomes a page too, so the site needs
 * no address of the repository.
 */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';

/** The contents of the site's sources, by path. */
type SiteFiles = ReadonlyMap<string, string | Buffer>;

interface SidebarItem {
  readonly text: string;
  readonly link?: string;
  readonly collapsed?: boolean;
  readonly items?: readonly SidebarItem[];
}

/** Matches code, which must stay as it is, or captures the path of a relative link. */
const CODE_OR_LINK = /^ *```[\s\S]*?^ *```|`[^`\n]+`|(?<=\]\(|<img src=")(?![a-z]+:)([^)"#\s]+)/gm;
const IMAGE = /\.(?:png|svg)$/;
const HIGHLIGHTED = /\.(ts|js|json|ya?ml|sql|proto|py|go|java)$/;

/**
 * Every link in the result starts at the site's root. Throws if a link leads to no file.
 * @param tracked A folder's page lists only these files, because others may be private.
 */
export function siteFiles(root: string, tracked: readonly string[]): SiteFiles {
  const files = new Map<string, string | Buffer>();
  const sources = new Set(['README.md']);
  for (const source of sources) {
    const follow = (code: string, target: string | undefined) => {
      if (target === undefined) return code;
      const path = posix.join(source.replace(/[^/]*$/, ''), target);
      if (!existsSync(join(root, path))) throw new Error(`${source} links to ${target}, which does not exist.`);
      const linked = sourceAt(root, path);
      sources.add(linked);
      return `/${sitePathOf(linked)}`;
    };
    const content = IMAGE.test(source)
      ? readFileSync(join(root, source))
      : markdownOf(root, source, tracked).replaceAll(CODE_OR_LINK, follow);
    files.set(sitePathOf(source), content);
  }
  return files;
}

/** A folder stands for its README. Without one, its path ends with a slash. */
function sourceAt(root: string, path: string): string {
  if (!statSync(join(root, path)).isDirectory()) return path;
  return posix.join(path, existsSync(join(root, path, 'README.md')) ? 'README.md' : '/');
}

function sitePathOf(source: string): string {
  if (source.endsWith('/')) return `${source}index.md`;
  if (source.endsWith('.md') || IMAGE.test(source)) return source.replace(/README\.md$/, 'index.md');
  return `${source.replaceAll('.', '-')}.md`;
}

function markdownOf(root: string, source: string, tracked: readonly string[]): string {
  const path = join(root, source);
  if (source.endsWith('.md')) return readFileSync(path, 'utf8');
  const head = `---\nsearch: false\n---\n\n# ${source}\n\n`;
  if (!source.endsWith('/'))
    return `${head}\`\`\`\`${HIGHLIGHTED.exec(source)?.[1] ?? ''}\n${readFileSync(path, 'utf8').trimEnd()}\n\`\`\`\`\n`;
  const names = tracked.filter((file) => file.startsWith(source)).map((file) => file.slice(source.length));
  return head + names.map((name) => `- [${name}](${name})\n`).join('');
}

/** Has a group for each section of docs/README.md, and lists a page once. Below `x.md` come the pages of `x/` that it links. */
export function sidebarOf(files: SiteFiles): SidebarItem[] {
  const listed = new Set(['index.md', 'docs/index.md']);
  const takeLinks = (text: string, folder: string) => {
    const linked = new Set(text.match(/(?<=\]\(\/)[^)#]+\.md/g));
    const taken = [...linked].filter((path) => path.startsWith(folder) && !listed.has(path));
    for (const path of taken) listed.add(path);
    return taken;
  };
  const itemOf = (path: string): SidebarItem => {
    const page = String(files.get(path));
    const items = takeLinks(page, path.toLowerCase().replace(/(?:\/index)?\.md$/, '/')).map(itemOf);
    return {
      text: /^# (.*)/m.exec(page)?.[1]?.replaceAll('`', '') ?? path,
      link: `/${path}`,
      ...(items.length > 0 && { items, collapsed: true }),
    };
  };
  const [, ...sections] = String(files.get('docs/index.md')).split(/^## /m);
  const groups = sections.map((section) => ({ text: section.slice(0, section.indexOf('\n')), paths: takeLinks(section, '') }));
  return groups.map(({ text, paths }) => ({ text, collapsed: true, items: paths.map(itemOf) }));
}

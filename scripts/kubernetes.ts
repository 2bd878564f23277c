/**
 * `node scripts/kubernetes.ts`: renders the Helm chart into the manifests that are checked in. With `--check` it writes nothing, and fails where
 * they are stale. Each says in its first line what it was made from, so that a test without Helm notices as well (test/kubernetes).
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root, SKIPPED } from './steps.ts';

const CHART = 'deploy/helm/flotilla';
/** A chart can read nothing outside of itself, so it has a copy: where from, and where to. */
export const alerts = ['deploy/observability/alerts.yml', `${CHART}/alerts.yml`] as const;
/** What `go install helm.sh/helm/v3/cmd/helm@…` brings; others write the same. */
const HELM = 'v3.19.0';
/** The oldest that the chart takes. A Helm built from source names none of its own. */
const KUBERNETES = '1.28.0';

export interface Rendition {
  readonly file: string;
  /** What is not as in the chart's own values. */
  readonly values?: string;
}

export const renditions: readonly Rendition[] = [
  { file: 'deploy/kubernetes/flotilla.yaml' },
  { file: 'test/kubernetes/everything.yaml', values: 'test/kubernetes/everything.values.yaml' },
  { file: 'test/kubernetes/secure.yaml', values: 'test/kubernetes/secure.values.yaml' },
];

/** The first line of a rendition: it changes with every file that goes into it. */
export function headline({ values }: Rendition): string {
  const files = readdirSync(join(root, CHART), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name !== 'NOTES.txt')
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
  const hash = createHash('sha256');
  for (const file of [...files, ...(values === undefined ? [] : [join(root, values)])]) hash.update(readFileSync(file));
  return `# Made by scripts/kubernetes.ts from ${CHART}, ${hash.digest('hex').slice(0, 16)}: change that instead.\n`;
}

function render(rendition: Rendition): string {
  const values = rendition.values === undefined ? [] : ['--values', rendition.values];
  const args = ['template', 'flotilla', CHART, '--kube-version', KUBERNETES, ...values];
  const { status, stdout, stderr } = spawnSync('helm', args, { cwd: root, encoding: 'utf8' });
  if (status !== 0) throw new Error(`helm template: ${stderr}`);
  return headline(rendition) + stdout;
}

if (import.meta.main) {
  const check = process.argv.includes('--check');
  if (spawnSync('helm', ['version']).status !== 0) {
    console.log(`${SKIPPED}rendering the Helm chart: no helm (go install helm.sh/helm/v3/cmd/helm@${HELM})`);
    process.exit(check ? 0 : 1);
  }
  const [from, to] = alerts;
  if (!check) copyFileSync(join(root, from), join(root, to));
  for (const rendition of renditions) {
    const path = join(root, rendition.file);
    const text = render(rendition);
    if (!check) writeFileSync(path, text);
    else if (readFileSync(path, 'utf8') !== text) {
      console.error(`${rendition.file} is stale: node scripts/kubernetes.ts`);
      process.exitCode = 1;
    }
  }
}

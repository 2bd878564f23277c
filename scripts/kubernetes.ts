/**
 * `node scripts/kubernetes.ts` renders the Helm chart into the checked-in manifests. With `--check` it writes nothing, and fails if they
 * are stale. Each manifest's first line holds a hash of its sources, so test/kubernetes detects a stale one without Helm.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TOOLS } from './checks/tools.ts';
import { root } from './repository.ts';

const CHART = 'deploy/helm/flotilla';
/** The source and destination of the alert rules. The chart needs a copy, because it cannot read files outside its folder. */
export const alerts = ['deploy/observability/alerts.yml', `${CHART}/alerts.yml`] as const;
/** The oldest version that the chart supports. Helm has no default version if it was built from source. */
const KUBERNETES = '1.28.0';

export interface Rendition {
  readonly file: string;
  /** A file that overrides the chart's default values. */
  readonly values?: string;
}

export const renditions: readonly Rendition[] = [
  { file: 'deploy/kubernetes/flotilla.yaml' },
  { file: 'test/kubernetes/everything.yaml', values: 'test/kubernetes/everything.values.yaml' },
  { file: 'test/kubernetes/secure.yaml', values: 'test/kubernetes/secure.values.yaml' },
];

/** The first line of a rendered manifest. It changes whenever one of the input files does. */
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
  // kubectl knows no hooks, and would start their Jobs together with everything else.
  const args = ['template', 'flotilla', CHART, '--kube-version', KUBERNETES, '--no-hooks', ...values];
  const { status, stdout, stderr } = spawnSync('helm', args, { cwd: root, encoding: 'utf8' });
  if (status !== 0) throw new Error(`helm template: ${stderr}`);
  return headline(rendition) + stdout;
}

if (import.meta.main) {
  const check = process.argv.includes('--check');
  if (!TOOLS.helm.isPresent()) {
    console.error(`helm is missing. ${TOOLS.helm.remedy}`);
    process.exit(1);
  }
  const [from, to] = alerts;
  if (!check) copyFileSync(join(root, from), join(root, to));
  for (const rendition of renditions) {
    const path = join(root, rendition.file);
    const text = render(rendition);
    if (!check) writeFileSync(path, text);
    else if (readFileSync(path, 'utf8') !== text) {
      console.error(`${rendition.file} is stale. Run node scripts/kubernetes.ts.`);
      process.exitCode = 1;
    }
  }
}

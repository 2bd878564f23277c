/** Alert rules and dashboard ask for metrics that there are, with labels that they have; and each alert says what to do. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parser } from '@prometheus-io/lezer-promql';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { dashboard } from '../../scripts/dashboard.ts';
import { root } from '../../scripts/repository.ts';
import type { Status } from '../../src/connect/cluster/status-log.ts';
import { metrics } from '../../src/features/catalog.ts';
import { processMetrics } from '../../src/http/metrics.ts';
import { renderMetrics } from '../../src/worker/http/metrics.ts';

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly summary: string };
}

const read = (name: string) => readFileSync(join(root, name), 'utf8');
const rules = (parse(read('deploy/observability/alerts.yml')) as { groups: { rules: Rule[] }[] }).groups.flatMap((group) => group.rules);

/** Labels by the names that can be asked for. Prometheus adds the first two, and `up`. */
const known = new Map<string, readonly string[]>([['up', ['job', 'instance']]]);
for (const name of Object.keys(processMetrics)) known.set(name, ['job', 'instance']);
for (const { name, type, labels } of metrics) {
  const parts = type === 'histogram' ? ['_bucket', '_sum', '_count'] : [''];
  for (const part of parts) known.set(name + part, ['job', 'instance', ...labels, ...(part === '_bucket' ? ['le'] : [])]);
}

/** A worker has no table of metrics, so its names and labels come from a scrape with one task and one query. */
const workerScrape = renderMetrics(new Map([['["task","orders",0]', { state: 'RUNNING', records: 1, lag: 1, lagMs: 1 } as Status]]), {
  persistent: [{ id: 'TOTALS', state: 'RUNNING', tasks: 1, lag: 1, records: 1, failed: 0, late: 0, lost: 0 }],
  open: { pull: 0, push: 0, print: 0 },
  memoryBytes: 0,
  totals: { statements: 0, queries: 0, refused: 0, rowsReturned: 0, rowsInserted: 0, rowsFailed: 0 },
});
for (const [line, name = ''] of workerScrape.matchAll(/^(\w+).*/gm)) {
  known.set(name, ['job', 'instance', ...(line.match(/\w+(?==")/g) ?? [])]);
}

/** What is wrong with an expression. */
function problemsOf(expression: string): string[] {
  const text = expression.replaceAll('$__rate_interval', '5m');
  const problems: string[] = [];
  let metric = '';
  parser.parse(text).iterate({
    enter: ({ type, from, to }) => {
      const word = text.slice(from, to);
      if (type.isError) problems.push(`not PromQL at ${from}`);
      if (type.name === 'VectorSelector') {
        metric = /^\w+/.exec(word)?.[0] ?? '';
        if (!known.has(metric)) problems.push(`no metric ${metric}`);
      }
      if (type.name === 'LabelName' && known.has(metric) && !known.get(metric)?.includes(word))
        problems.push(`${metric} has no label ${word}`);
    },
  });
  return problems;
}

describe('alerts', () => {
  it('each has a section in docs/operations/alerts.md, and each section has a rule', () => {
    const headings = [...read('docs/operations/alerts.md').matchAll(/^## (\w+)$/gm)].map(([, name]) => name);
    expect(headings.sort()).toEqual(rules.map(({ alert }) => alert).sort());
  });

  it.each(rules)('$alert uses existing metrics and labels, and has a severity and a summary', ({ expr, labels, annotations }) => {
    expect(problemsOf(expr)).toEqual([]);
    expect(['critical', 'warning']).toContain(labels.severity);
    expect(annotations.summary).not.toBe('');
  });
});

it('the dashboard matches scripts/dashboard.ts (if not, run node scripts/docs.ts), and uses existing metrics', () => {
  const text = read('deploy/observability/grafana-dashboard.json');
  expect(text).toBe(dashboard());
  const { panels } = JSON.parse(text) as { panels: { title: string; targets?: { expr: string }[] }[] };
  const wrong = panels.flatMap(({ title, targets = [] }) =>
    targets.flatMap(({ expr }) => problemsOf(expr).map((what) => `${title}: ${what}`)),
  );
  expect(panels.length).toBeGreaterThan(20);
  expect(wrong).toEqual([]);
});

it('prometheus.yml loads alerts.yml and names its jobs flotilla and flotilla-worker', () => {
  const config = parse(read('deploy/observability/prometheus.yml')) as { rule_files: string[]; scrape_configs: { job_name: string }[] };
  expect(config).toMatchObject({ rule_files: ['alerts.yml'], scrape_configs: [{ job_name: 'flotilla' }, { job_name: 'flotilla-worker' }] });
});

it('the check detects unknown metrics, unknown labels and syntax errors', () => {
  expect(problemsOf('sum(flotilla_nothing) > 0')).toEqual(['no metric flotilla_nothing']);
  expect(problemsOf('flotilla_ready{topic="a"}')).toEqual(['flotilla_ready has no label topic']);
  expect(problemsOf('sum(rate(flotilla_ready[5m])')).not.toEqual([]);
});

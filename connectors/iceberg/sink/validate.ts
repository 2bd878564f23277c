/** Checks a configuration against the catalog, the tables that it names and their storage. */
import { type Context, concurrently, type Findings, type Problem } from 'flotilla/connect';
import { LOCATION_KEY } from '../catalog/locations.ts';
import { createPartitioner } from '../format/partitions.ts';
import { type Config, createsTables } from '../settings.ts';
import { openLake } from '../table/lake.ts';
import { REQUESTS_AT_ONCE, Table } from '../table/table.ts';
import { listTables } from '../table-names.ts';
import { findCollision } from './sharing.ts';

/** The most tables that are checked, because validation must finish within ten seconds. */
const MAX_CHECKED = 20;

export function missingTable(name: string): string {
  return `The catalog has no table ${name}. Create it, or set iceberg.tables.auto-create-enabled=true.`;
}

export async function validate(context: Context<Config>): Promise<Findings> {
  const { config, topics } = context;
  const lake = await openLake({ ...context, retry: (work) => work() });
  const names = listTables(config['iceberg.tables'], topics);
  const problems: Problem[] = [];
  const warnings: Problem[] = [];
  await concurrently(names.slice(0, MAX_CHECKED), REQUESTS_AT_ONCE, async (name) => {
    const table = await Table.load(lake, name);
    if (table === undefined) {
      if (!createsTables(config)) problems.push({ key: 'iceberg.tables', message: missingTable(name) });
      const own = topics.filter((topic) => listTables(config['iceberg.tables'], [topic]).includes(name));
      const collision = findCollision(config, name, own[0] ?? '', own);
      if (collision !== undefined) problems.push({ key: 'iceberg.tables', message: collision });
      const warning = createsTables(config) && (await lake.catalog.missingLocationWarning(name));
      if (warning) warnings.push({ key: LOCATION_KEY, message: warning });
      return;
    }
    createPartitioner(table.layout().spec, table.schema);
    await table.storage.check(table.newLocation('data', '.check'));
  });
  return { problems, warnings };
}

/** Defines the `sql` commands for program.ts. */
import type { Command } from 'commander';
import { type Choose, examples } from './choose.ts';

export function defineSql(program: Command, choose: Choose): void {
  const sql = program.command('sql').description('Runs SQL on streams');
  sql
    .command('test')
    .argument('<files...>', 'JSON files with cases, or - for stdin')
    .description('Runs test cases in memory, with no broker. Exits with 1 if one fails')
    .option('--only <text>', 'Runs only the cases whose names contain this text, in any case')
    .addHelpText('after', examples('flotilla sql test orders.json', 'flotilla sql test tests/*.json --only refund --json'))
    .action((files, options) => choose(async (session) => (await import('../commands/sql-test.ts')).testSql(session, files, options)));
}

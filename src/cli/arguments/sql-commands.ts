/** Defines the `sql` commands for program.ts. */
import { type Command, Option } from 'commander';
import { type Choose, examples } from './choose.ts';
import { workerUrl } from './connect-commands.ts';
import * as value from './options.ts';
import { SQL_FORMATS, type SqlInput } from './sql-values.ts';

export function defineSql(program: Command, choose: Choose): void {
  // Collects -e and -f in one list. Commander would collect each option by itself, and lose the order between them.
  const inputs: SqlInput[] = [];
  const sql: Command = program
    .command('sql')
    .description('Runs SQL on streams: as a shell on a terminal, and otherwise from -e, -f or stdin until the first error')
    .option('-e, --execute <text>', 'Runs these statements; can be repeated', (text) => inputs.push({ text: value.filled(text) }))
    .option('-f, --file <file>', 'Runs a file, or stdin for -; can be repeated', (file) => inputs.push({ file: value.filled(file) }))
    .addOption(
      new Option('--format <format>', 'Format of results (default: table)').choices(SQL_FORMATS).argParser(value.word(SQL_FORMATS)),
    )
    .option('--set <key=value>', 'Changes a setting, as SET does; can be repeated', value.keyValue)
    .option('--define <name=value>', 'Gives a variable its value, as DEFINE does; can be repeated', value.keyValue)
    .option('--url <url>', 'Calls this worker instead of a broker, such as https://worker-1:8083', workerUrl)
    .addHelpText(
      'after',
      examples(
        'flotilla sql',
        "flotilla sql -e 'SELECT * FROM orders LIMIT 5' --format csv",
        'flotilla sql -f streams.sql -f tables.sql --define partitions=6',
        "flotilla sql -e 'SELECT * FROM orders EMIT CHANGES' --set auto.offset.reset=latest --json",
      ),
    )
    .allowExcessArguments()
    .action((options) => {
      if (sql.args.length > 0)
        sql.error('error: Give statements with -e TEXT, a file with -f FILE, or cases with `flotilla sql test FILE`.');
      choose(async (session) => (await import('../commands/sql.ts')).sql(session, inputs, options));
    });
  sql
    .command('set-owner')
    .argument('<query>', "The query's id, as SHOW QUERIES gives it", value.filled)
    .argument('<user>', 'The new owner', value.filled)
    .description('Lets a persistent query continue with the rights of another user. It keeps its state')
    .addHelpText('after', examples('flotilla sql set-owner CTAS_TOTALS_0 bob'))
    .action((query, user) => choose(async (session) => (await import('../commands/sql.ts')).setOwner(session, query, user, sql.opts())));
  sql
    .command('test')
    .argument('<files...>', 'JSON files with cases, or - for stdin')
    .description('Runs test cases in memory, with no broker. Exits with 1 if one fails')
    .option('--only <text>', 'Runs only the cases whose names contain this text, in any case')
    .option('--functions <modules...>', 'Modules with your own functions, as in flotilla.sql.functions. Give the files of cases first')
    .addHelpText(
      'after',
      examples(
        'flotilla sql test orders.json',
        'flotilla sql test tests/*.json --only refund --json',
        'flotilla sql test orders.json --functions functions.ts',
      ),
    )
    .action((files, options) => choose(async (session) => (await import('../commands/sql-test.ts')).testSql(session, files, options)));
}

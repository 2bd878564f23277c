/** The commands about the schema registry, their arguments and options: part of program.ts's tree. */
import { type Command, Option } from 'commander';
import { type Choose, examples } from './choose.ts';
import * as value from './options.ts';
import { LEVELS, number, reference, TYPES, version, versionOrFile } from './schema-values.ts';

const load = () => import('../commands/schema.ts');

export function defineSchema(program: Command, choose: Choose): void {
  const schema = program.command('schema').description('the schema registry. The subjects of a topic are TOPIC-value and TOPIC-key');
  defineReading(schema, choose);
  defineChanging(schema, choose);
}

function defineReading(schema: Command, choose: Choose): void {
  schema
    .command('list')
    .argument('[subject]', 'the versions of this one', value.filled)
    .description('all subjects with their latest versions, or the versions of one')
    .option('--deleted', 'also those that are soft-deleted')
    .addHelpText('after', examples('flotilla schema list', 'flotilla schema list orders-value --deleted --json'))
    .action((subject, options) => choose(async (session) => (await load()).listSchemas(session, subject, options)));
  schema
    .command('get')
    .argument('[subject]', 'or leave it out, and give --id', value.filled)
    .description('prints a schema')
    .option('--version <n>', 'default: latest', version)
    .option('--id <n>', 'the id that records name it by', number)
    .addHelpText('after', examples('flotilla schema get orders-value --version 2 > order.avsc', 'flotilla schema get --id 7 --json'))
    .action((subject, options) => choose(async (session) => (await load()).getSchema(session, subject, options)));
  withFile(schema.command('check'))
    .description('says whether `register` would take a schema; names every difference, and exits 1, if not')
    .option('--version <n>', 'compares with this version alone', version)
    .addHelpText('after', examples('flotilla schema check orders-value order.avsc'))
    .action((subject, file, options) => choose(async (session) => (await load()).checkSchema(session, subject, file, options)));
  schema
    .command('diff')
    .argument('<subject>', 'such as orders-value', value.filled)
    .argument('[old]', 'a version or a file; default: the version before the latest', versionOrFile)
    .argument('[new]', 'a version or a file; default: latest. A file alone is compared with the latest version', versionOrFile)
    .description('the lines that differ between two schemas, and which of the two can read what the other wrote')
    .addOption(references())
    .addHelpText(
      'after',
      examples(
        'flotilla schema diff orders-value',
        'flotilla schema diff orders-value 1 3',
        'flotilla schema diff orders-value order.avsc',
      ),
    )
    .action((subject, first, second, options) =>
      choose(async (session) => (await import('../commands/schema-diff.ts')).diffSchemas(session, subject, [first, second], options)),
    );
}

function defineChanging(schema: Command, choose: Choose): void {
  withFile(schema.command('register'))
    .description('adds a version to a subject, unless the subject has that schema already')
    .addHelpText(
      'after',
      examples(
        'flotilla schema register orders-value order.avsc',
        'flotilla schema register orders-value order.proto --reference shop/money.proto=money:1',
        'flotilla schema register orders-value - --type json < order.txt',
      ),
    )
    .action((subject, file, options) => choose(async (session) => (await load()).registerSchema(session, subject, file, options)));
  schema
    .command('delete')
    .argument('<subject>', 'such as orders-value', value.filled)
    .description('deletes a subject or one version of it; records with its ids stay readable')
    .option('--version <n>', 'only this one', version)
    .option('--permanent', 'removes what was deleted before; records with its ids may no longer be readable')
    .addHelpText('after', examples('flotilla schema delete orders-value --version 2', 'flotilla schema delete orders-value --permanent'))
    .action((subject, options) => choose(async (session) => (await load()).deleteSchema(session, subject, options)));
  schema
    .command('compatibility')
    .argument('[subject]', 'without it: the default of all subjects', value.filled)
    .description('prints or sets the compatibility level')
    .addOption(
      new Option('--set <level>', 'what new versions must keep')
        .choices(LEVELS)
        .argParser((text) => value.word(LEVELS)(text.replace('-', '_'))),
    )
    .addOption(new Option('--unset', 'back to the default').conflicts('set'))
    .addHelpText('after', examples('flotilla schema compatibility', 'flotilla schema compatibility orders-value --set full_transitive'))
    .action((subject, options) => choose(async (session) => (await load()).compatibility(session, subject, options)));
}

function withFile(command: Command): Command {
  const type = new Option('--type <type>', 'default: by the ending of the file, .avsc, .json or .proto');
  return command
    .argument('<subject>', 'such as orders-value', value.filled)
    .argument('<file>', 'the schema; -: standard input')
    .addOption(type.choices(TYPES).argParser(value.word(TYPES, { proto: 'protobuf', jsonschema: 'json', 'json-schema': 'json' })))
    .addOption(references())
    .option('--normalize', 'schemas that differ only in order or spelling count as the same');
}

function references(): Option {
  return new Option('--reference <name=subject[:version]>', 'a registered schema that the file uses; may be repeated').argParser(reference);
}

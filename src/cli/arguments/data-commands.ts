/** The commands about logs and records, their arguments and options: part of program.ts's tree. */
import { type Command, Option } from 'commander';
import { type Choose, examples } from './choose.ts';
import * as value from './options.ts';
import { schemaChoice } from './schema-values.ts';

export function defineRaft(program: Command, choose: Choose): void {
  const raft = program.command('raft').description('looks into Raft groups: each partition is one, and the metadata log');
  raft
    .command('list')
    .description('leader, term, commit and health of each group')
    .option('--topic <name>', 'only the groups of this topic')
    .option('--broker <id>', 'only groups with a replica on this broker', value.integer(1, 2 ** 31 - 1))
    .option('--problems', 'only groups with which something is wrong')
    .addHelpText(
      'after',
      examples(
        'flotilla raft list',
        'flotilla raft list --broker 2 --problems',
        "flotilla raft list --topic orders --json | jq '.[].leader'",
      ),
    )
    .action((options) => choose(async (session) => (await import('../commands/raft.ts')).listGroups(session, options)));
  raft
    .command('describe')
    .addArgument(program.createArgument('<group>', 'TOPIC/PARTITION, or metadata').argParser(value.raftGroup))
    .description('a group as each of its replicas sees it, its configuration, and what is wrong with it')
    .addHelpText(
      'after',
      examples(
        'flotilla raft describe orders/0',
        'flotilla raft describe metadata',
        "flotilla raft describe orders/0 --json | jq '.problems[].message'",
      ),
    )
    .action((name) => choose(async (session) => (await import('../commands/raft.ts')).describeGroup(session, name)));
}

export function defineLog(program: Command, choose: Choose): void {
  const log = program.command('log').description('what stands in the data directory of a broker');
  log
    .command('describe')
    .argument('<dir>', 'what log.dirs names')
    .description('whose it is, and the replicas in it')
    .addHelpText('after', examples('flotilla log describe /var/lib/flotilla', "flotilla log describe data --json | jq '.replicas[].bytes'"))
    .action((dir) => choose(async (session) => (await import('../commands/log.ts')).describeLogs(session, dir)));
  log
    .command('verify')
    .argument('<dir>', 'what log.dirs names')
    .description('reads all of it; names file, position and what is wrong, and exits 1 if anything is')
    .addHelpText('after', examples('flotilla log verify /var/lib/flotilla', "flotilla log verify data --json | jq '.damage[].file'"))
    .action((dir) => choose(async (session) => (await import('../commands/log.ts')).verifyLogs(session, dir)));
  log
    .command('scrub')
    .description('what the brokers of a running cluster found to have rotted in their segments; it is put right from the other replicas')
    .option('--now', 'reads all segments now, instead of in a while, and waits for the end')
    .addHelpText('after', examples('flotilla log scrub', 'flotilla log scrub --now', "flotilla log scrub --now --json | jq '.[].findings'"))
    .action((options) => choose(async (session) => (await import('../commands/scrub.ts')).scrubLogs(session, options)));
  log
    .command('dump')
    .argument('<dir>', 'what log.dirs names')
    .description('a line for each batch of a partition, or for each record')
    .option('--partition <topic/n>', 'TOPIC/PARTITION, TOPICID-PARTITION or metadata; needed where there are several')
    .addOption(new Option('--from <where>', 'begin at an offset, or @TIME').argParser((text) => value.startingPoint(text)))
    .option('--max <n>', 'end after so many lines', value.integer(1, Number.MAX_SAFE_INTEGER))
    .option('--records', 'a line for each record instead; of the metadata log, as JSON')
    .option('--aside', 'of a log that was put aside in quarantine/, since the partition went on without it')
    .addOption(encoding())
    .addHelpText(
      'after',
      examples(
        'flotilla log dump data --partition orders/0',
        'flotilla log dump data --partition orders/0 --records --from 1000 --max 10',
        'flotilla log dump data --partition orders/0 --from @2026-01-31T12:00',
        'flotilla log dump data --partition metadata --json',
      ),
    )
    .action((dir, options) => choose(async (session) => (await import('../commands/log.ts')).dumpLog(session, dir, options)));
}

const ACKS = ['none', 'leader', 'quorum'] as const;
const CODECS = ['none', 'auto', 'gzip', 'zstd', 'lz4', 'snappy'] as const;
const ENCODINGS = ['text', 'base64'] as const;
const FORMATS = ['value', 'key-value', 'json'] as const;

const acks = () =>
  new Option('--acks <acks>', 'what acknowledges a record')
    .choices(ACKS)
    .argParser(value.word(ACKS, { all: 'quorum', '-1': 'quorum', '1': 'leader', '0': 'none' }))
    .default('quorum');
const compression = () =>
  new Option('--compression <codec>', 'of record batches; auto: zstd where it pays')
    .choices(CODECS)
    .argParser(value.word(CODECS))
    .default('none');
const encoding = () =>
  new Option('--encoding <encoding>', 'of keys and values in the lines')
    .choices(ENCODINGS)
    .argParser(value.word(ENCODINGS))
    .default('text');
const format = (about = 'of a line') => new Option('--format <format>', about).choices(FORMATS).argParser(value.word(FORMATS));

export function defineProduce(program: Command, choose: Choose): void {
  program
    .command('produce')
    .argument('<topic>')
    .description('sends a record for each line of stdin; done when every one is acknowledged')
    .addOption(format('of a line; default: value, with --key-separator key-value'))
    .option('--key-separator <c>', 'what stands between key and value in a line; default: a tab', value.separator)
    .option('--null-marker <text>', 'a key or value that is this text is none: a value that is none deletes its key in a compacted topic')
    .option('--header <k=v>', 'a header of every record; may be repeated', value.header)
    .option('--partition <n>', 'send all to this partition', value.integer(0, 2 ** 31 - 1))
    .option('--keep-partitions', 'with --format json: send records to the partitions that the lines name, not by their keys')
    .option(
      '--schema [which]',
      'values are JSON, and are sent in a schema of TOPIC-value: latest (default), version:N, id:N or a file',
      schemaChoice,
    )
    .option('--key-schema [which]', 'the same for keys, with TOPIC-key', schemaChoice)
    .option('--message <name>', 'with --schema of Protobuf: which message the values are; default: the first')
    .addOption(acks())
    .addOption(compression())
    .addOption(encoding())
    .addHelpText(
      'after',
      examples(
        'echo hello | flotilla produce orders',
        'flotilla produce orders --key-separator : --compression zstd < orders.txt',
        `echo '{"id":"a","total":3}' | flotilla produce orders --schema`,
        'flotilla produce orders --schema order.avsc < orders.jsonl   # registers the file first',
        'flotilla consume a --until-end --format json | flotilla produce b --format json   # a copy of a, exactly',
        `echo '{"key":"ada","value":{"total":3}}' | flotilla produce orders --format json`,
        `echo '{"key":"ada","value":null}' | flotilla produce orders --format json   # deletes the key, where orders is compacted`,
      ),
    )
    .action((topic, options) => choose(async (session) => (await import('../commands/produce.ts')).produce(session, topic, options)));
}

export function defineConsume(program: Command, choose: Choose): void {
  program
    .command('consume')
    .argument('<topic>')
    .description('prints records as they come')
    .addOption(
      new Option('--from <where>', 'beginning, end, an offset, or @TIME; default: end, with --until-end beginning').argParser((text) =>
        value.startingPoint(text),
      ),
    )
    .option(
      '--group <name>',
      'share the topic with the others of this group, and go on where it stopped; it begins at the beginning, or --from',
    )
    .option('--partition <n>', 'read this partition only', value.integer(0, 2 ** 31 - 1))
    .option('--max <n>', 'end after so many records', value.integer(1, Number.MAX_SAFE_INTEGER))
    .option('--until-end', 'end at what is the end now; with --group, once the group has done all up to there')
    .addOption(
      new Option(
        '--isolation <level>',
        'read_committed leaves out aborted records, and stops at open transactions; default: read_uncommitted',
      )
        .choices(value.ISOLATIONS)
        .argParser(value.isolation),
    )
    .option('--rack <name>', 'read from replicas on this rack (broker.rack), where they keep up; else from the leaders')
    .option('--schema', 'prints keys and values that name a schema of the registry as JSON')
    .addOption(format().default('value'))
    .addOption(encoding())
    .addHelpText(
      'after',
      examples(
        'flotilla consume orders',
        'flotilla consume orders --from beginning --until-end --format json | jq .key',
        'flotilla consume orders --from @-15m --max 100',
        'flotilla consume orders --schema --until-end',
        'flotilla consume orders --group billing',
        'flotilla consume orders --group nightly --until-end',
        'flotilla consume orders --isolation read_committed --until-end',
        'flotilla consume orders --rack eu-west-1a',
        'flotilla consume orders --from @2026-01-31T12:00:00Z --partition 0 --encoding base64',
      ),
    )
    .action((topic, options) => choose(async (session) => (await import('../commands/consume.ts')).consume(session, topic, options)));
}

export function defineBench(program: Command, choose: Choose): void {
  const bench = program.command('bench').description('measures the cluster');
  const common = (command: Command, seconds: number) =>
    command
      .option('--topic <name>', 'an existing topic; without it, one is created and deleted')
      .option('--partitions <n>', 'of the topic that is created', value.integer(1, 10_000), 3)
      .option('--replicas <n>', 'of the topic that is created', value.integer(1, 9), 3)
      .option('--record-size <bytes>', 'of a value', value.bytes, 1024)
      .option('--batch-bytes <bytes>', 'of the producer; default: the SDK’s', value.bytes)
      .option('--seconds <n>', 'how long', value.integer(1, 86_400), seconds)
      .addOption(acks())
      .addOption(compression());
  common(bench.command('produce').description('throughput, and latency of acknowledgements'), 10)
    .option('--rate <records/s>', 'steady; 0: as fast as it goes', value.integer(0, 10_000_000), 0)
    .addHelpText('after', examples('flotilla bench produce', 'flotilla bench produce --rate 20000 --record-size 512 --json'))
    .action((options) => choose(async (session) => (await import('../commands/bench.ts')).benchProduce(session, options)));
  common(bench.command('consume').description('throughput of reading, records decoded'), 10)
    .option('--fill <bytes>', 'written first, read over and over', value.bytes, 256 * 2 ** 20)
    .addHelpText('after', examples('flotilla bench consume', 'flotilla bench consume --topic orders --seconds 30'))
    .action((options) => choose(async (session) => (await import('../commands/bench.ts')).benchConsume(session, options)));
  common(bench.command('latency').description('time from send to acknowledgement, for single records'), 10)
    .option('--rate <records/s>', 'send at this rate without waiting; 0: wait for each record', value.integer(0, 1_000_000), 500)
    .addHelpText('after', examples('flotilla bench latency', 'flotilla bench latency --rate 0 --acks leader --json'))
    .action((options) => choose(async (session) => (await import('../commands/bench.ts')).benchLatency(session, options)));
}

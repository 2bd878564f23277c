import { describe, expect, it } from 'vitest';
import { readOffsets } from '../../../src/cli/files/offsets.ts';

const read = (text: string) =>
  readOffsets(text, 'offsets.csv', 'billing').map(({ topic, partition, offset }) => `${topic}/${partition}=${offset}`);

/** The output of kafka-consumer-groups. The last partition has no committed offset. */
const described = `
GROUP           TOPIC           PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG             CONSUMER-ID     HOST            CLIENT-ID
billing         orders          0          4               10              6               -               -               -
billing         orders          1          0               9               9               -               -               -
billing         orders          2          -               3               -               -               -               -
`;

describe('offsets from a file', () => {
  it.each([
    ['as `group offsets` prints them', 'orders,0,4\norders,1,0\n'],
    ['from Kafka, quoted', '"orders",0,4\r\n"orders",1,0\r\n\r\n'],
    ['from Kafka, for several groups', '"billing","orders",0,4\n"other, too","orders",0,9\n"billing","orders",1,0\n'],
    [
      'as Kafka prints them after a reset',
      '\nGROUP      TOPIC      PARTITION  NEW-OFFSET     \nbilling    orders     0          4              \nbilling    orders     1          0\n',
    ],
    ['as Kafka describes a group', described],
    ['as kafka-get-offsets prints them', 'orders:0:4\norders:1:0\n'],
    ['with a header', 'TOPIC,PARTITION,OFFSET\norders,0,4\norders,1,0\n'],
    ['with columns in another order', 'partition;Offset;topic\n0;4;orders\n1;0;orders\n'],
    ['with spaces', ' orders , 0, 4\n orders, 1 ,0 \n'],
    ['with semicolons', 'orders;0;4\norders;1;0'],
    ['with tabs', 'orders\t0\t4\norders\t1\t0'],
    ['with CR line endings', 'orders,0,4\rorders,1,0\r'],
    ['with a sep= line, comments, decimals and empty cells', 'sep=,\n# of Monday\norders,0,4.0,\n,,\norders,1,0.0,\n'],
    ['as JSON', '[{"topic":"orders","partition":0,"offset":4,"metadata":""},{"topic":"orders","partition":1,"offset":0}]'],
  ])('%s', (_what, text) => expect(read(text)).toEqual(['orders/0=4', 'orders/1=0']));

  it.each([
    ['', 'offsets.csv contains no offsets.'],
    ['topic,partition,offset\n', 'contains no offsets'],
    ['orders,0', "line 1: 'orders,0' is not TOPIC,PARTITION,OFFSET"],
    ['orders,0,\n', "line 1: 'orders,0,' is not TOPIC,PARTITION,OFFSET"],
    ['topic,partition,offset\norders,0,1.2E+10\n', 'line 2'],
    ['orders,0,"1,234"\n', 'line 1'],
    ['orders;0;4.000\n', "line 1: '4.000' seems to have a thousands separator"],
    ['orders,0,-1\n', 'line 1'],
    ['orders,0,1\n\norders,0,2\n', 'line 3: orders/0 appears twice.'],
    ['"a","orders",0,1\n"b","orders",0,2\n', "offsets.csv has offsets of 'a', 'b', but none of 'billing'."],
  ])('%j is refused', (text, message) => expect(() => read(text)).toThrow(message));
});

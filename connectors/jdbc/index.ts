/** A sink and a query source for PostgreSQL, MySQL and MariaDB. docs/connect/jdbc.md is the manual. */
export { jdbcSink } from './sink/sink.ts';
export { jdbcSource } from './source/source.ts';

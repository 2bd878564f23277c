export { elasticsearchSink, opensearchSink } from './sink.ts';

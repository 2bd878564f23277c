export { sqsSink } from './sink.ts';
export { sqsSource } from './source.ts';

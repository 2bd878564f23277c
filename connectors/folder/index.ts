export { folderSource } from './source.ts';

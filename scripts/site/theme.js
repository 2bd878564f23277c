// VitePress's default theme, with diagrams. Only a page with a diagram loads Mermaid.
import { useData, withBase } from 'vitepress';
import DefaultTheme from 'vitepress/theme';
import { h, onMounted, ref, watch } from 'vue';

let loaded;
let drawings = 0;

async function draw(source, isDark) {
  loaded ??= new Promise((onload, onerror) => {
    document.head.append(Object.assign(document.createElement('script'), { src: withBase('/mermaid.js'), onload, onerror }));
  });
  await loaded;
  window.mermaid.initialize({ theme: isDark ? 'dark' : 'default', themeCSS: 'p { line-height: inherit; }' });
  return (await window.mermaid.render(`diagram-${++drawings}`, source)).svg;
}

const MermaidDiagram = {
  props: ['source'],
  setup(props) {
    const { isDark } = useData();
    const svg = ref('');
    const update = async () => {
      svg.value = await draw(props.source, isDark.value);
    };
    onMounted(update);
    watch(isDark, update);
    return () => h('div', { innerHTML: svg.value });
  },
};

export default { extends: DefaultTheme, enhanceApp: ({ app }) => void app.component('MermaidDiagram', MermaidDiagram) };

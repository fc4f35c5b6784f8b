import theme from 'vitepress/theme';
import { defineAsyncComponent } from 'vue';
import './manual.css';

// VitePress preloads what this file imports on every page, and Mermaid must not be among that.
const Diagram = defineAsyncComponent(() => import('./diagram.mjs'));

/** @type {import('vitepress').Theme} */
export default {
  extends: theme,
  enhanceApp({ app }) {
    app.component('MermaidDiagram', Diagram);
  },
};

import { onContentUpdated } from 'vitepress';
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
  setup() {
    // The theme marks the current link only after the page has been mounted.
    onContentUpdated(() => requestAnimationFrame(revealCurrentLink));
  },
};

/** Scrolls only the sidebar. `scrollIntoView` could also move the page away from its anchor. */
function revealCurrentLink() {
  const sidebar = document.querySelector('.VPSidebar');
  const link = sidebar?.querySelector('.is-active');
  if (!sidebar || !link) return;
  const { top, bottom } = link.getBoundingClientRect();
  const coveredHeight = document.querySelector('.VPNavBar')?.clientHeight ?? 0;
  if (top < coveredHeight || bottom > innerHeight) sidebar.scrollTop += top - innerHeight / 2;
}

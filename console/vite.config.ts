import { defineConfig } from "vite";

/** Address of the node that the development server asks: SERVER=http://127.0.0.1:8849 npm run dev */
const node = process.env["SERVER"] ?? "http://127.0.0.1:8848";

export default defineConfig(({ command }) => ({
  base: command === "build" ? "./" : "/nacos/ui/", // a proxy may mount the built console anywhere
  appType: "spa",
  oxc: { jsx: { runtime: "automatic", importSource: "preact" } },
  build: {
    assetsDir: "",
    outDir: "build/site",
    target: "es2023",
    assetsInlineLimit: 0, // the Content-Security-Policy allows no data: addresses
    cssCodeSplit: false, // see src/styles/of_views.ts
    modulePreload: { polyfill: false },
    license: { fileName: "licenses.md" },
    reportCompressedSize: false,
    chunkSizeWarningLimit: 900, // the editor
    rolldownOptions: { checks: { pluginTimings: false } },
  },
  server: {
    port: 5173,
    proxy: { "^/nacos/(v1|v2|v3|actuator)/": { target: node } },
  },
}));

# Settings of Zensical. manual.py adds the navigation.
site_name: nacos-core
site_description: A server for service discovery and configuration that speaks the Nacos protocols
docs_dir: pages
site_dir: site
extra_css: [manual.css]
theme:
  font: false # the default fonts come from another host
  features:
    - content.code.copy
    - navigation.footer
    - navigation.sections
    - navigation.tabs
    - search.highlight
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: { icon: lucide/sun, name: Switch to dark mode }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: { icon: lucide/moon, name: Switch to light mode }
validation:
  invalid_links: true
  invalid_link_anchors: true
markdown_extensions: # only what Git hosts show, too
  - tables
  - pymdownx.betterem
  - pymdownx.highlight:
      pygments_lang_class: true
  - pymdownx.superfences
  - toc:
      permalink: true
      toc_depth: 3
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } } # the anchors of Git hosts

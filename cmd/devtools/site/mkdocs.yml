# The manual as a site, for `make docs`. hooks.py adds the navigation, and the pages outside docs/.
site_name: quorate
docs_dir: ../../../docs
site_dir: ../../../bin/site
hooks: [hooks.py]
exclude_docs: "!.github"
theme:
  name: material
  font: false # the site loads nothing from other hosts
  features: [content.code.copy, search.highlight]
markdown_extensions:
  - pymdownx.superfences
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # as on GitHub
strict: true
validation:
  nav: {omitted_files: ignore}
  links: {anchors: warn, absolute_links: warn, unrecognized_links: warn}

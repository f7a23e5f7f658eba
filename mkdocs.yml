# The documentation as a site: `make site`. Nothing in it is fetched from other hosts when it is read.
site_name: Usher
site_description: Graceful, coordinated pod eviction for any Kubernetes cluster, and its enforcement.
copyright: Licensed under the Apache License 2.0
docs_dir: docs
site_dir: site
# Links work in a folder, too, without a web server.
use_directory_urls: false

nav:
  - Start:
      - Usher: index.md
      - Quick start: quick-start.md
      - Architecture: architecture.md
      - Comparison: comparison.md
      - Plan for production: production.md
      - What is supported: support.md
  - For pods that must go gracefully:
      - Who may write what: identity.md
      - Write a responder: responders.md
      - Responder protocol: responder-protocol.md
      - Request evictions: requesters.md
      - Policies: policies.md
      - What Usher changes: mutations.md
      - Validate and audit: validate-and-audit.md
  - Operations:
      - Operations: operations.md
      - Drain a node: draining.md
      - Drain with what you have: drain-tools.md
      - The gate: gate.md
      - Drain single replicas without an outage: surge.md
      - File formats: file-formats.md
      - From audit to deny: rollout.md
      - Troubleshooting: troubleshooting.md
      - Upgrade and uninstall: upgrade-and-uninstall.md
      - Alerts: alerts.md
      - Security model: security.md
      - The image: image.md
      - The webhook: serve.md
      - Configuration: configuration.md
      - The controller: controller.md
      - Node health: node-health.md
      - Certificates: certificates.md
      - Definitions or native: modes.md
  - Reference:
      - Rules: rules.md
      - Metrics: metrics.md
      - Deviations from Kubernetes: deviations.md
      - Commands: commands.md
      - API: api.md
      - Values of the chart: values.md
      - RBAC permissions: rbac.md
      - Without Helm: kustomize.md
      - Decisions: decisions.md
      - Changelog: changelog.md
      - How long the tests take: tests.md
not_in_nav: |
  /adr/0*.md

theme:
  name: material
  # No fonts of other hosts.
  font: false
  features:
    - content.code.copy
    - navigation.sections
    - navigation.top
    - search.highlight
    - toc.follow
  icon:
    logo: material/door-open
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: indigo
      toggle: {icon: material/weather-night, name: Dark}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: indigo
      toggle: {icon: material/weather-sunny, name: Light}

plugins:
  - search
extra_css:
  - site.css
hooks:
  - tools/generate/pages.py

markdown_extensions:
  - admonition
  - attr_list
  - md_in_html
  - pymdownx.highlight: {anchor_linenums: false}
  - pymdownx.superfences
  - tables
  - toc: {permalink: true}

validation:
  nav: {omitted_files: warn, not_found: warn, absolute_links: warn}
  links: {not_found: warn, anchors: warn, absolute_links: warn, unrecognized_links: warn}

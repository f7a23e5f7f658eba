# `make site` builds this. The site loads nothing from other hosts.
site_name: Usher
site_description: Graceful, coordinated pod eviction for Kubernetes.
copyright: Licensed under the Apache License 2.0
docs_dir: docs
site_dir: site
# Keeps links working without a web server.
use_directory_urls: false

nav:
  - Start:
      - Overview: index.md
      - Quick start: quick-start.md
      - Concepts: concepts.md
      - Install: install.md
      - Limits and support: limits-and-support.md
      - Comparison: comparison.md
  - Drains:
      - Keep workloads available: keep-available.md
      - Surge: surge.md
      - Policies: policies.md
      - Check before a drain: check.md
      - Upgrade a node pool: node-pool-upgrade.md
      - Drain nodes: draining.md
      - Other drain tools: drain-tools.md
      - Node health: node-health.md
  - The API:
      - Run the webhook: admission-webhook.md
      - Guards: guards.md
      - Validate and audit: validate-and-audit.md
      - Write a responder: responders.md
      - Python SDK: sdk.md
      - Request evictions: requesters.md
      - Deviations from Kubernetes: deviations.md
  - Problems:
      - Troubleshooting: troubleshooting.md
      - While Usher is down: outages.md
      - Incidents: incidents.md
  - Operations:
      - Upgrade and uninstall: upgrade-and-uninstall.md
      - Security: security.md
      - Restricted clusters: restricted-clusters.md
      - Certificates: certificates.md
      - Back up and restore: backup.md
      - The native API: native-api.md
      - Performance: performance.md
  - Reference:
      - Commands: commands.md
      - API: api.md
      - Chart values: values.md
      - Kustomize: kustomize.md
      - Rules: rules.md
      - Findings of usher check: findings.md
      - Labels and annotations: labels.md
      - Events: events.md
      - Alerts: alerts.md
      - Metrics: metrics.md
      - RBAC permissions: rbac.md
      - File formats: file-formats.md
  - Development:
      - Contributing: contributing.md
      - Architecture: architecture.md
      - Promises: promises.md
      - Design decisions: decisions.md
      - Releasing: releasing.md
      - Changelog: changelog.md
not_in_nav: |
  /adr/0*.md

theme:
  name: material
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
